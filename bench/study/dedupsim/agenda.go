package dedupsim

// An event is a scheduled step of the simulation.
type event struct {
	at   Duration
	seq  int64 // insertion order, which breaks ties in time
	kind eventKind
	delivery
	attempt attempt
}

type eventKind uint8

const (
	eventArrive     eventKind = iota // a delivery reaches the consumers
	eventServe                       // the consumers take the next queued delivery
	eventEffectDone                  // an effect finishes
	eventComplete                    // a completion is retried after an outage
)

// An agenda is a binary heap of events.
type agenda struct {
	events []event
	turns  int64
}

func (a *agenda) before(i, j int) bool {
	x, y := &a.events[i], &a.events[j]
	return x.at < y.at || x.at == y.at && x.seq < y.seq
}

func (a *agenda) add(e event) {
	a.turns++
	e.seq = a.turns
	a.events = append(a.events, e)
	for i := len(a.events) - 1; i > 0; {
		parent := (i - 1) / 2
		if !a.before(i, parent) {
			return
		}
		a.events[i], a.events[parent] = a.events[parent], a.events[i]
		i = parent
	}
}

func (a *agenda) next() event {
	first := a.events[0]
	last := len(a.events) - 1
	a.events[0] = a.events[last]
	a.events = a.events[:last]
	for i := 0; ; {
		lo := i
		for child := 2*i + 1; child <= 2*i+2 && child < last; child++ {
			if a.before(child, lo) {
				lo = child
			}
		}
		if lo == i {
			return first
		}
		a.events[i], a.events[lo] = a.events[lo], a.events[i]
		i = lo
	}
}
