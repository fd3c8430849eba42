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

func (e *event) before(other *event) bool {
	return e.at < other.at || e.at == other.at && e.seq < other.seq
}

func (c *simulation) schedule(e event) {
	c.seq++
	e.seq = c.seq
	c.events.Push(e)
}
