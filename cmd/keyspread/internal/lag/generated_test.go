package lag_test

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/stat/distuv"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

var (
	histories = flag.Int("histories", 1200, "number of groups in TestGeneratedHistories; a quick run takes an eighth")
	firstSeed = flag.Uint64("seed", 0, "seed of the first of those groups")
)

// A model is a group whose truth is known, and which nobody has chosen. Records arrive at random but at a steady rate,
// and processing times are exponential.
type model struct {
	Members, PartitionsEach int
	Speed, Load             float64 // records per second of a member, and the share of that which arrives
	InTurns                 bool    // a member finishes a fetch of one partition before it turns to the next

	Interval time.Duration // between commits
	Jitter   float64       // the share by which a commit can be late
	Phases   string        // what has a timer of its own: the "group", a "member" or a "partition"; or "moment"
	Mixed    bool          // each member that has not joined has a shorter interval than the one before
	Joins    bool          // the members join the group, instead of assigning themselves partitions

	Retention time.Duration // 0 for none
	ToLatest  bool          // auto.offset.reset

	Age    time.Duration // for which the group has had this load
	Period time.Duration // of the watch
}

func between(random *rand.Rand, low, high float64) float64 {
	return low * math.Pow(high/low, random.Float64())
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func randomModel(random *rand.Rand) model {
	m := model{
		Members: 1 + random.IntN(5), PartitionsEach: 1 + random.IntN(3), Speed: between(random, 2, 5000),
		InTurns: random.IntN(2) == 0, Interval: seconds(between(random, 1, 600)), Jitter: 0.1 * float64(random.IntN(2)),
		Phases: []string{"group", "moment", "member", "partition"}[random.IntN(4)], Joins: random.IntN(3) > 0,
		ToLatest: random.IntN(2) == 0, Age: seconds(between(random, 60, 7200)), Period: 30 * time.Second,
	}
	// The loads next to the limits are the hardest, so they are the most frequent.
	distance := math.Pow(random.Float64(), 2)
	m.Load = []float64{0.9 - 0.8*distance, 1.1 + 1.5*distance}[random.IntN(2)]
	m.Interval = seconds(m.Interval.Seconds() / (1 + m.Jitter))
	m.Mixed = !m.Joins && random.IntN(2) == 0
	if random.IntN(3) == 0 {
		m.Retention = seconds(between(random, 120, 3600))
	}
	if random.IntN(2) == 0 { // The user knows that commits are rare.
		m.Period = max(m.Period, seconds(m.Interval.Seconds()*between(random, 1, 4)))
	}
	return m
}

// A run is a model at work. All its slices are by partition, except the last two.
type run struct {
	model
	random                     *rand.Rand
	tick, now                  time.Duration
	start, position, end       []int64
	committed                  []int64
	nextCommit                 []time.Duration
	commits, firstCommit, lost []int64 // since the watch began
	turn                       []int
	fetched                    []int64
}

func (m model) start(random *rand.Rand) *run {
	n := m.Members * m.PartitionsEach
	// The command takes five samples per second. With rare commits, that would only make the test slow.
	r := &run{model: m, random: random, tick: max(200*time.Millisecond, min(m.Interval/50, 2*time.Second))}
	for _, offsets := range []*[]int64{&r.start, &r.position, &r.end, &r.committed, &r.commits, &r.firstCommit, &r.lost, &r.fetched} {
		*offsets = make([]int64, n)
	}
	r.turn = make([]int, m.Members)
	phase := time.Duration(0)
	for p := range n {
		switch newMember := p%m.PartitionsEach == 0; {
		case m.Phases == "partition", m.Phases == "member" && newMember, p == 0:
			phase = seconds(random.Float64() * m.Interval.Seconds())
		case m.Phases == "moment" && newMember:
			phase += seconds(random.Float64())
		}
		r.nextCommit = append(r.nextCommit, phase)
		r.end[p] = 10_000_000
		r.position[p] = r.end[p] - int64(max(0, m.Load-1)/m.Load*r.rate()*m.Age.Seconds())
		r.committed[p] = r.position[p]
	}
	for warm := max(2*m.Interval, time.Minute); r.now < warm; {
		r.step()
	}
	clear(r.commits)
	clear(r.lost)
	return r
}

// rate returns the records per second that reach a partition.
func (m model) rate() float64 { return m.Load * m.Speed / float64(m.PartitionsEach) }

func (r *run) poisson(perSecond float64) int64 {
	return int64(distuv.Poisson{Lambda: perSecond * r.tick.Seconds(), Src: r.random}.Rand())
}

func (r *run) step() {
	r.now += r.tick
	for p := range r.end {
		r.end[p] += r.poisson(r.rate())
		// The broker deletes a whole segment at a time.
		if segment := int64(r.rate() * r.Retention.Seconds() / 4); segment > 0 {
			r.start[p] = (r.end[p]/segment - 4) * segment
		}
		if r.position[p] < r.start[p] {
			r.lost[p] += r.start[p] - r.position[p]
			r.position[p] = map[bool]int64{false: r.start[p], true: r.end[p]}[r.ToLatest]
		}
	}
	for member := range r.Members {
		r.process(member, r.poisson(r.Speed))
	}
	var delay time.Duration
	for p, due := range r.nextCommit {
		if r.Phases == "partition" || p%r.PartitionsEach == 0 {
			delay = seconds(r.Jitter * r.random.Float64() * r.Interval.Seconds())
		}
		if r.now < due {
			continue
		}
		interval := r.Interval + delay
		if r.Mixed {
			interval = max(time.Second, interval/time.Duration(1+2*(p/r.PartitionsEach)))
		}
		r.nextCommit[p] += interval
		r.committed[p] = r.position[p]
		if r.commits[p]++; r.commits[p] == 1 {
			r.firstCommit[p] = r.committed[p]
		}
	}
}

func (r *run) process(member int, records int64) {
	fetch := max(1, records/int64(r.PartitionsEach))
	if r.InTurns {
		fetch = 5000
	}
	for idle := 0; records > 0 && idle <= r.PartitionsEach; idle++ {
		p := member*r.PartitionsEach + r.turn[member]
		if taken := min(records, r.fetched[member], r.end[p]-r.position[p]); taken > 0 {
			r.position[p] += taken
			r.fetched[member] -= taken
			records -= taken
			idle = -1
			continue
		}
		r.turn[member] = (r.turn[member] + 1) % r.PartitionsEach
		p = member*r.PartitionsEach + r.turn[member]
		r.fetched[member] = min(fetch, r.end[p]-r.position[p])
	}
}

func (r *run) sample() lag.Sample {
	s := lag.Sample{
		Time: time.Unix(0, int64(r.now)), Committed: slices.Clone(r.committed), Start: slices.Clone(r.start), End: slices.Clone(r.end),
	}
	for p := range r.end {
		if r.Joins && p%r.PartitionsEach == 0 {
			s.Members = append(s.Members, lag.Assignment{ID: fmt.Sprint("member-", p)})
		}
		if r.Joins {
			last := &s.Members[len(s.Members)-1]
			last.Partitions = append(last.Partitions, p)
		}
	}
	return s
}

// backlog returns the time for which the group's unprocessed records have been arriving.
func (r *run) backlog() time.Duration {
	var records int64
	for p, end := range r.end {
		records += end - r.position[p]
	}
	return seconds(float64(records) / r.rate() / float64(len(r.end)))
}

// isRich reports whether the watch has seen three commits per partition, and 5,000 records between them.
func (r *run) isRich() bool {
	var records int64
	for p, first := range r.firstCommit {
		records += r.committed[p] - first
	}
	return slices.Min(r.commits) >= 3 && records >= 5000
}

// judge returns what is wrong with a diagnosis, or "". The backlog is the smallest during the history.
func (r *run) judge(g *lag.Group, backlog time.Duration) string {
	for _, c := range g.Causes {
		switch {
		case c.Kind == lag.CannotTell:
		case r.Load < 1:
			return fmt.Sprintf("a healthy group has the cause %s", c.Kind)
		case c.Kind == lag.RecordsLost && r.Retention == 0, c.Kind.IsFault():
			return fmt.Sprintf("an overloaded group has the cause %s", c.Kind)
		}
	}
	switch {
	case r.Load < 1 && g.Trend == lag.Grows && !g.Saved:
		return "the lag of a healthy group grows"
	case r.Load > 1 && backlog >= time.Minute && g.Status == lag.KeepsUp:
		return "an overloaded group keeps up"
	case r.Load > 1 && g.Status == lag.CatchingUp && !g.Saved:
		return "an overloaded group is catching up"
	}
	return ""
}

// Each group is diagnosed when its watch ends, and several times before that. The moments just after the first commits
// are among those, because some partitions are then committed and others are not. Each diagnosed sample also makes a pair
// of saved tables with the first, with and without their times.
func TestGeneratedHistories(t *testing.T) {
	groups := *histories
	if testmode.Quick() {
		groups /= 8
	}
	var rich, definite, diagnoses int
	for seed := *firstSeed; seed < *firstSeed+uint64(groups); seed++ {
		random := rand.New(rand.NewPCG(seed, 5))
		r := randomModel(random).start(random)
		h := &lag.History{Name: "g", Period: r.Period, Partitions: partitions(len(r.end), 1), Standalone: !r.Joins}
		h.Add(r.sample())
		check := func(source string, h lag.History) *lag.Group {
			diagnoses++
			g := h.Diagnose()
			if wrong := r.judge(g, r.backlog()); wrong != "" {
				t.Errorf("seed %d, %s after %.0f s: %s: %+v", seed, source, g.WatchedSeconds, wrong, r.model)
			}
			return g
		}
		var g *lag.Group
		for began := r.now; g == nil || !h.Settled(); {
			before := slices.Clone(r.commits)
			early := r.Interval > 10*time.Second && slices.Max(before) < 3
			for until := r.now + max(r.Period, r.now-began)/4; r.now < until && (!early || slices.Equal(r.commits, before)); {
				r.step()
				h.Add(r.sample())
			}
			g = check("live", *h)
			tables := lag.History{Saved: true, Partitions: h.Partitions, Samples: []lag.Sample{h.Samples[0], r.sample()}}
			check("tables", tables)
			tables.Samples[0].Time, tables.Samples[1].Time = time.Time{}, time.Time{}
			check("tables without times", tables)
		}
		if seed%20 == 0 {
			checkScreen(t, g)
		}
		if r.isRich() {
			rich++
			if g.Status != lag.Unknown {
				definite++
			}
		}
	}
	t.Logf("%d diagnoses; of %d histories with enough commits and records, %d got a definite verdict", diagnoses, rich, definite)
	assert.Check(t, rich >= groups/4 && definite >= rich*9/10)
}
