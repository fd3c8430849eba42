package lag_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/partition"
)

const tick = 10 * time.Millisecond

// A world is a topic and a group. Members get equal ranges of partitions.
type world struct {
	arrivals []float64 // per second, by partition
	backlog  []float64 // at the start, by partition
	speeds   []float64 // records per second, by member
	hotShare float64   // of the largest key in partition 0
	density  float64   // records per offset; 0 means 1

	client  client
	stuck   []int         // partitions that the client passes over
	hung    []int         // members that do nothing
	delay   time.Duration // for which a record is held back
	period  time.Duration // 0 means 30 s
	crashes bool          // member 0 is gone for 3 s of every 6
	fresh   bool          // nothing is committed at the start
	ahead   bool          // see lag.Assignment
	restart time.Duration // when member 0 gets a new ID; 0 means never
}

// A client says how a consumer fetches and commits.
type client struct {
	name        string
	fetch, poll float64       // records from one partition; records per poll
	commit      time.Duration // the least time between commits
	timer       bool          // commits whole polls from a timer, instead of between polls
}

var (
	java        = client{name: "consumer-java", fetch: 10_000, poll: 500, commit: 5 * time.Second}
	spring      = client{name: "consumer-spring", fetch: 1000, poll: 50}
	timer       = client{name: "timer", fetch: 1000, poll: 200, commit: 5 * time.Second, timer: true}
	connect     = client{name: "consumer-connect", fetch: 1000, poll: 500, commit: time.Minute}
	interleaved = client{name: "interleaved", fetch: 1, poll: 1, commit: time.Second}
)

type member struct {
	partitions []int
	turn       int
	fetched    float64   // left of this turn
	poll       []float64 // records of the present poll, by partition
	work       float64   // left of that poll
	committed  time.Duration
}

// watch runs the world until the history is settled.
func (w world) watch(seed uint64) *lag.Group {
	random := rand.New(rand.NewPCG(seed, 1))
	n := len(w.arrivals)
	end, done := make([]float64, n), make([]float64, n)
	copy(end, w.backlog)
	committed := make([]int64, n)
	if w.fresh {
		committed = slices.Repeat([]int64{-1}, n)
	}
	members := make([]member, len(w.speeds))
	for p := range n {
		m := &members[p*len(members)/n]
		m.partitions = append(m.partitions, p)
		m.poll = make([]float64, n)
	}
	h := &lag.History{Name: "g", Period: cmp.Or(w.period, 30*time.Second)}
	start := time.Duration(random.IntN(2000)) * tick // The watch begins anywhere in a poll.
	if w.fresh {
		start = 0
	}
	for now := time.Duration(0); ; now += tick {
		for p, rate := range w.arrivals {
			end[p] += rate * tick.Seconds() * random.ExpFloat64()
		}
		for i := range members {
			if !slices.Contains(w.hung, i) {
				w.step(&members[i], w.speeds[i], now, end, done, committed)
			}
		}
		if now < start || (now-start)%(200*time.Millisecond) != 0 {
			continue
		}
		s := lag.Sample{Time: time.Unix(0, int64(now)), Committed: slices.Clone(committed)}
		for _, offset := range end {
			s.End = append(s.End, int64(offset))
		}
		for i, m := range members {
			id := fmt.Sprint(w.client.name, i, i == 0 && w.restart > 0 && now-start > w.restart)
			s.Members = append(s.Members, lag.Assignment{ID: id, Partitions: m.partitions, CommitsAhead: w.ahead})
		}
		if w.crashes {
			s.Members[0].ID += fmt.Sprint(now / (6 * time.Second))
			if now/(3*time.Second)%2 == 1 {
				s.Members = s.Members[1:]
			}
		}
		h.Add(s)
		if len(h.Samples)%5 == 1 && h.Settled() {
			break
		}
	}
	backlogs := h.Backlogs()
	for _, b := range backlogs {
		b.Bytes = 100
		b.Density = cmp.Or(w.density, 1)
		b.Key = partition.KeyName("top")
		b.KeyShare = 0.02
		if b.Partition == 0 {
			b.KeyShare = max(b.KeyShare, w.hotShare)
		}
		if rate := w.arrivals[b.Partition]; rate > 0 {
			b.Seconds = float64(b.End-b.Start) / rate
		}
	}
	return h.Diagnose(backlogs)
}

// step lets a member work for one tick.
func (w world) step(m *member, speed float64, now time.Duration, end, done []float64, committed []int64) {
	commit := func() {
		if now-m.committed < w.client.commit {
			return
		}
		m.committed = now
		for _, p := range m.partitions {
			if done[p] > 0 {
				committed[p] = int64(done[p])
			}
		}
	}
	if w.client.timer {
		commit()
	}
	for m.work -= speed * tick.Seconds(); m.work <= 0; {
		for _, p := range m.partitions {
			done[p] += m.poll[p]
		}
		clear(m.poll)
		if !w.client.timer {
			commit()
		}
		taken := 0.0
		for range len(m.partitions) + 1 {
			p := m.partitions[m.turn]
			take := min(m.fetched, w.client.poll-taken)
			m.poll[p] += take
			m.fetched -= take
			taken += take
			if m.fetched > 0 {
				break
			}
			m.turn = (m.turn + 1) % len(m.partitions)
			p = m.partitions[m.turn]
			if !slices.Contains(w.stuck, p) {
				due := end[p] - w.arrivals[p]*w.delay.Seconds()
				m.fetched = max(0, min(w.client.fetch, math.Floor(due-done[p]-m.poll[p])))
			}
		}
		if taken == 0 {
			m.work = 0
			break
		}
		m.work += taken
	}
}

func each(n int, value float64) []float64 { return slices.Repeat([]float64{value}, n) }

func with(values []float64, first float64) []float64 { return append([]float64{first}, values[1:]...) }

func kinds(g *lag.Group) (list []lag.Kind) {
	for _, c := range g.Causes {
		list = append(list, c.Kind)
	}
	return slices.Compact(list)
}

func TestDiagnose(t *testing.T) {
	healthy := each(3, 100)
	only := func(kinds ...lag.Kind) []lag.Kind { return kinds }
	for name, c := range map[string]struct {
		world
		causes []lag.Kind
		rate   float64 // 0 if the group must not get one
	}{
		"keeps up":        {world: world{arrivals: each(6, 20), speeds: healthy}},
		"nearly full":     {world: world{arrivals: each(6, 42), speeds: healthy}},
		"idle":            {world: world{arrivals: each(6, 0), speeds: healthy}},
		"uneven but fine": {world: world{arrivals: with(each(6, 2), 70), hotShare: 0.9, speeds: healthy}},
		"after an outage": {world: world{arrivals: each(6, 20), backlog: each(6, 50_000), speeds: healthy}, rate: 100},
		"too few": {
			world:  world{arrivals: each(6, 70), backlog: each(6, 2000), speeds: healthy},
			causes: only(lag.TooFewConsumers), rate: 100,
		},
		"too few, with many partitions": {
			world:  world{arrivals: each(24, 20), backlog: each(24, 50_000), speeds: healthy},
			causes: only(lag.TooFewConsumers), rate: 100,
		},
		"too few for a batch": {
			world:  world{arrivals: each(6, 0), backlog: each(6, 50_000), speeds: healthy},
			causes: only(lag.TooFewConsumers), rate: 100,
		},
		"just started": {
			world:  world{arrivals: each(3, 150), backlog: each(3, 5000), speeds: healthy, fresh: true},
			causes: only(lag.TooFewConsumers), rate: 100,
		},
		"restarted": {
			world:  world{arrivals: each(6, 70), backlog: each(6, 2000), speeds: healthy, restart: 20 * time.Second},
			causes: only(lag.TooFewConsumers), rate: 100,
		},
		"transaction markers": {
			world:  world{arrivals: each(6, 70), backlog: each(6, 2000), speeds: healthy, density: 0.5},
			causes: only(lag.TooFewConsumers), rate: 50,
		},
		"short watch": {
			world:  world{arrivals: each(6, 70), backlog: each(6, 2000), speeds: healthy, period: time.Second},
			causes: only(lag.TooFewConsumers), rate: 100,
		},
		"hot key": {
			world:  world{arrivals: with(each(6, 25), 95), backlog: []float64{3000}, hotShare: 0.74, speeds: healthy},
			causes: only(lag.HotKey), rate: 100,
		},
		"hot key in a past burst": {
			world:  world{arrivals: each(6, 0), backlog: []float64{50_000}, hotShare: 0.99, speeds: healthy},
			causes: only(lag.HotKey), rate: 100,
		},
		"hot key and too few": {
			world:  world{arrivals: with(each(6, 70), 270), backlog: each(6, 2000), hotShare: 0.74, speeds: healthy},
			causes: only(lag.HotKey, lag.TooFewConsumers), rate: 100,
		},
		"slow member": {
			world:  world{arrivals: each(6, 30), backlog: each(2, 3000), speeds: []float64{30, 300, 300}},
			causes: only(lag.SlowMember),
		},
		"slow member among busy ones": {
			world:  world{arrivals: each(6, 30), backlog: each(6, 50_000), speeds: []float64{30, 100, 100}},
			causes: only(lag.SlowMember), rate: 100,
		},
		"stuck partition": {
			world:  world{arrivals: each(6, 20), speeds: healthy, stuck: []int{3}},
			causes: only(lag.StuckPartition),
		},
		"stuck on its first record": {
			world:  world{arrivals: each(6, 20), speeds: healthy, stuck: []int{3}, fresh: true},
			causes: only(lag.StuckPartition),
		},
		"crash loop": {
			world:  world{arrivals: each(2, 20), speeds: each(1, 1000), stuck: []int{1}, crashes: true},
			causes: only(lag.StuckPartition),
		},
		"one member in a crash loop": {
			world:  world{arrivals: each(4, 20), speeds: each(2, 1000), stuck: []int{1}, crashes: true},
			causes: only(lag.StuckPartition),
		},
		"never commits": {world: world{arrivals: each(2, 20), speeds: each(1, 100), hung: []int{0}, fresh: true}},
		"hung member": {
			world:  world{arrivals: each(6, 20), speeds: healthy, hung: []int{1}},
			causes: only(lag.StuckPartition),
		},
		"hung group": {
			world:  world{arrivals: each(2, 0), backlog: each(2, 900), speeds: each(1, 100), hung: []int{0}},
			causes: only(lag.StuckPartition),
		},
	} {
		for _, c.client = range []client{java, spring, timer, connect, interleaved} {
			t.Run(name+"/"+c.client.name, func(t *testing.T) {
				for seed := range uint64(2) {
					g := c.watch(seed)
					assert.DeepEqual(t, kinds(g), c.causes)
					assert.Assert(t, math.Abs(g.ConsumerRate-c.rate) <= 0.1*c.rate, "measured %v", g.ConsumerRate)
					assert.Assert(t, g.ConsumerRateAtLeast <= 1.05*slices.Max(c.speeds))
				}
			})
		}
	}
}

// Whatever the sizes, equal members must never be called slow or stuck, and a rate must be right or have a warning.
func TestEqualMembers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	measured := 0
	for seed := range uint64(150) {
		members := 1 + random.IntN(4)
		n := members + random.IntN(12)
		speed := 5 * math.Pow(400, random.Float64())
		w := world{speeds: each(members, speed), client: []client{java, spring, timer, interleaved}[seed%4]}
		load := 0.2 + 1.5*random.Float64()
		age := []float64{0, 30, 3600}[seed%3]
		for range n {
			rate := load * speed * float64(members) / float64(n) * (0.5 + random.Float64())
			w.arrivals = append(w.arrivals, rate)
			w.backlog = append(w.backlog, age*rate)
		}
		g := w.watch(seed)
		for _, kind := range kinds(g) {
			assert.Check(t, kind == lag.TooFewConsumers, "%s in %+v", kind, w)
		}
		assert.Check(t, g.ConsumerRateAtLeast < 1.1*speed, "at least %v in %+v", g.ConsumerRateAtLeast, w)
		if g.ConsumerRate > 0 && !finding.Has(g.Findings, lag.RoughRate) {
			measured++
			assert.Check(t, math.Abs(g.ConsumerRate/speed-1) < 0.1, "measured %v in %+v", g.ConsumerRate, w)
		}
	}
	assert.Assert(t, measured > 90, measured)
}

func TestWatchesLongerOnlyIfNeeded(t *testing.T) {
	w := world{arrivals: each(6, 70), backlog: each(6, 2000), speeds: each(3, 100), client: java}
	assert.Equal(t, w.watch(1).WatchedSeconds, 30.0)
	w.ahead = true // One poll must be less than a tenth of what is measured.
	assert.Assert(t, w.watch(1).WatchedSeconds >= 50)
	w = world{arrivals: each(6, 20), speeds: each(3, 100), client: java, stuck: []int{3}}
	stuck := w.watch(1).Causes[0]
	assert.DeepEqual(t, stuck.Partitions, []int{3})
	assert.Equal(t, stuck.Seconds, 120.0)
}

func TestDoubts(t *testing.T) {
	codes := func(w world, d plan.Demand, measured bool) (list []finding.Code) {
		d.By = "records"
		plans := []*plan.Proposal{{Feasible: true, HottestRate: 70, KeysMovedShare: new(0.5)}}
		for _, f := range w.watch(1).Doubts(&plan.Advice{Demand: d, Plans: plans}, measured) {
			list = append(list, f.Code)
		}
		return list
	}
	overloaded := world{arrivals: each(6, 70), backlog: each(6, 2000), speeds: each(3, 100), client: java}
	right := plan.Demand{Rate: 420, ConsumerRate: 100}
	assert.DeepEqual(t, codes(overloaded, right, true), []finding.Code(nil))
	assert.DeepEqual(t, codes(overloaded, plan.Demand{Rate: 300, ConsumerRate: 200}, false),
		[]finding.Code{lag.BusierThanPlanned, lag.SlowerThanStated})
	overloaded.client = client{name: "whole polls", fetch: 10_000, poll: 10_000, commit: 5 * time.Second, timer: true}
	assert.Check(t, !slices.Contains(codes(overloaded, right, true), lag.ParallelPartitions))
	overloaded.client = interleaved
	assert.DeepEqual(t, codes(overloaded, right, true), []finding.Code{lag.ParallelPartitions})
	hot := world{arrivals: with(each(6, 25), 95), backlog: []float64{3000}, hotShare: 0.74, speeds: each(3, 100), client: java}
	assert.DeepEqual(t, codes(hot, right, true), []finding.Code{lag.OnlyHotMember})
	hot.speeds[0] = 30
	assert.Check(t, finding.Blocked(hot.watch(1).Doubts(&plan.Advice{
		Demand: plan.Demand{By: "records", Rate: 420}, Plans: []*plan.Proposal{{}},
	}, true)))
	delayed := world{arrivals: each(6, 70), backlog: each(6, 70*60), speeds: each(3, 1000), client: spring, delay: time.Minute}
	assert.DeepEqual(t, codes(delayed, right, true), []finding.Code{lag.SteadyLag})
}

// A Java consumer with 100 records per second receives 115. It fetches its whole backlog, so its polls grow. One poll
// seems fast, because processing times vary and a sample was late.
func TestOneFastInterval(t *testing.T) {
	watch := func(commits ...int64) *lag.History { // every 5 s
		h := &lag.History{Name: "g", Period: 10 * time.Second}
		for second := range int64(5*len(commits) - 2) {
			h.Samples = append(h.Samples, lag.Sample{
				Time: time.Unix(second, 0), Members: []lag.Assignment{{ID: "consumer-1", Partitions: []int{0}}},
				Committed: []int64{commits[second/5]}, End: []int64{250 + 115*second},
			})
		}
		return h
	}
	assert.Assert(t, !watch(0, 500).CaughtUp())
	assert.Assert(t, !watch(0, 500, 1080).Settled())
	g := watch(0, 500, 1000, 1490, 1980, 2560).Diagnose(nil)
	assert.DeepEqual(t, kinds(g), []lag.Kind{lag.TooFewConsumers})
}

// Partition 1 stands still, and gets a new member every 10 s. Member a has the other, and commits every 5 s.
func TestRebalances(t *testing.T) {
	diagnose := func(backlog int64) *lag.Group {
		h := &lag.History{Name: "g", Period: 30 * time.Second}
		for second := int64(0); h.Samples == nil || !h.Settled(); second++ {
			done := second / 5 * 5 * 100
			h.Add(lag.Sample{
				Time: time.Unix(second, 0), Committed: []int64{done, 0}, End: []int64{backlog + 100*second, 1000},
				Members: []lag.Assignment{{ID: "a", Partitions: []int{0}}, {ID: fmt.Sprint("b", second/10), Partitions: []int{1}}},
			})
		}
		return h.Diagnose(nil)
	}
	crashing := diagnose(0)
	assert.DeepEqual(t, kinds(crashing), []lag.Kind{lag.StuckPartition})
	assert.Equal(t, crashing.Causes[0].Handovers, 12)
	overloaded := diagnose(50_000)
	assert.DeepEqual(t, kinds(overloaded), []lag.Kind{lag.TooFewConsumers})
	assert.DeepEqual(t, overloaded.Waiting, []int{1})
}
