package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/salting"
)

// This file turns an input into the traffic of a simulation, for a user who wants to see strategies side by side. Nothing
// here is ranked or sized: each strategy sizes itself, as it does in any other experiment.

// unchanged returns plain hashing on n partitions, with today's group.
func (p *planner) unchanged(n int) allocation {
	a := withGroup(n, min(n, cmp.Or(p.demand.Consumers, p.demand.groupToday(), n)))
	a.threads = p.demand.threadsToday()
	return a
}

// baseline returns today's topic or, if there is none, plain hashing on the count for even load. A new topic has no
// present, and that count is what its team would get from the usual formula.
func (p *planner) baseline() allocation {
	if p.demand.Partitions > 0 {
		return p.today()
	}
	return p.typical(p.unchanged(p.evenCount()))
}

// A Comparison is the traffic on which strategies are compared, with the figures that an experiment needs for it. The
// caller adds the topic, the consumers and the strategies.
type Comparison struct {
	Traffic      *traffic.Traffic
	Warmup, Peak time.Duration     // as in [bench.Experiment]
	Assignor     assignor.Assignor // that of the demand, or else the default of the consumers' library
	KeysExpire   bool              // keys are used for a while and then never again, so that no strategy can list the hot ones
	Windows

	// Gaps is set if so many records lack a time that Traffic is only the average; see [finding.HiddenBursts].
	Gaps []finding.Finding
}

// Windows selects the time windows of an input in which a strategy is simulated.
type Windows struct {
	// OneWindow is true if keys have bursts, but the input cannot be replayed. The traffic then has the rates of
	// only the window that is worst for hashing, and [Windows.Focus] selects that of another strategy or count.
	OneWindow bool

	planner *planner
	traffic *traffic.Traffic // of that one window
	planned *allocation      // that of a saved plan; may be nil
}

// These constants set the length of a comparison. More records give steadier latencies, and make the user wait longer.
const (
	comparedRecords     = 400_000 // the aim for constant traffic
	comparedSeconds     = 60      // the length if the aim would take longer
	comparedPerConsumer = 2000    // the minimum per fully loaded consumer; its utilisation then has an error of 3%
	maxComparedRecords  = 1e6     // the limit for constant traffic, which bounds the memory for a backlog
	maxReplayedRecords  = 2e6     // a longer trace is reduced to its worst window
)

// rateDigits is the number of significant digits in the rate or speed of a comparison. People read these values in a
// scenario, and further digits would change a load by only a few millionths.
const rateDigits = 6

// readableDigits is the same for a duration, a factor or a quota, whose exact value is a free choice.
const readableDigits = 2

// Compare returns traffic that is long enough for all of some partition counts, of which the first is today's.
// It replays a trace that has all records of the topic, and otherwise sends the peak traffic at a constant rate.
//
// There must be at least one count. The other arguments and the errors are those of [Advise], but the traffic is required.
func Compare(t *traffic.Traffic, topic partition.Topic, d Demand, counts ...int) (_ *Comparison, err error) {
	defer partition.Recover(&err)
	p, err := newPlanner(t, topic, d)
	if err != nil {
		return nil, err
	}
	return p.compare(counts...)
}

func (p *planner) compare(counts ...int) (*Comparison, error) {
	most := slices.Max(counts)
	if most > 2*MaxPartitions {
		return nil, finding.Invalid("counts", fmt.Sprintf("use at most %d", 2*MaxPartitions), "%d is too many", most)
	}
	t, err := p.comparedTraffic(p.unchanged(counts[0]), most)
	if err != nil {
		return nil, err
	}
	// A scenario can name the distribution. But a table with stand-ins is much quicker to simulate than all its keys, so it
	// stays if no other field than the user is asked about.
	origin := p.source.Origin
	if origin != nil && origin.IsPlain() && (t.Keys.Sampling() == nil || origin.Traffic.Key != "" || origin.Traffic.Order != "") {
		t.Keys = nil
		t.Users, t.Tenants = origin.Traffic.Users, origin.Traffic.Tenants
		t.Key, t.Order = origin.Traffic.Key, origin.Traffic.Order
		if err := p.coverBuckets(t); err != nil {
			return nil, err
		}
	} else if !p.bursty {
		t.Origin = origin
	}
	t.Ordering = p.source.Ordering
	p.addSizes(t)
	c := &Comparison{
		Traffic: t, Peak: p.peakOf(t), Assignor: p.demand.Assignor, KeysExpire: p.keysExpire(), Gaps: p.source.gaps,
		Windows: Windows{OneWindow: p.bursty && !t.Replays() && t.Keys != nil, planner: p, traffic: t},
	}
	if !t.Replays() {
		c.Warmup = t.Duration / warmupOneIn // A router that learns would otherwise look worse than in a plan.
	}
	return c, nil
}

// coverBuckets lengthens a run to a whole window if that has several time buckets. In fewer buckets, a hot key would
// reach fewer partitions than it does in a plan.
func (p *planner) coverBuckets(t *traffic.Traffic) error {
	if bucket := p.source.KeyBucket; bucket == 0 || bucket >= defaultWindow {
		return nil
	}
	const mostRecords = 10 * maxComparedRecords // More would take minutes, and gigabytes for a backlog.
	if t.Rate*defaultWindow.Seconds() > mostRecords {
		return finding.Conflict("Demand.Rate", "Demand.ConsumerRate", "divide both rates by 10, which keeps the utilisation",
			"a minute has too many records to simulate its time buckets")
	}
	t.Duration = max(t.Duration, defaultWindow)
	return nil
}

// comparedTraffic returns the trace if it has all records, and otherwise the window that is worst for an allocation.
// A replay shows real bursts, but the records of a sample are too sparse to queue as the topic's do. The worst window
// at a constant rate errs on the safe side.
func (p *planner) comparedTraffic(a allocation, partitions int) (*traffic.Traffic, error) {
	if p.replays() && len(p.rows) <= maxReplayedRecords {
		return &traffic.Traffic{Keys: p.source.Keys, Trace: p.rows, Speed: units.Round(p.speed(), rateDigits)}, nil
	}
	return p.constantTraffic(p.worstWindow(a), partitions)
}

// constantTraffic returns the key rates of a window, for long enough to compare strategies on n partitions.
func (p *planner) constantTraffic(w *window, n int) (*traffic.Traffic, error) {
	keys, rate, err := p.sharedKeysOf(w)
	if err != nil {
		return nil, err
	}
	// This is the number of consumers that the load can keep busy. Idle consumers need no records.
	loaded := min(math.Ceil(p.demand.designRate()/p.demand.ConsumerRate), float64(n))
	records := min(max(min(comparedRecords, comparedSeconds*rate), comparedPerConsumer*loaded), maxComparedRecords)
	seconds := units.Round(p.demand.shortened(records)/rate, readableDigits)
	if p.bursty && p.measured { // A longer run would exaggerate the backlog of a burst.
		seconds = min(seconds, float64(p.width)/1e9)
	}
	duration := time.Duration(math.Round(seconds * 1e9))
	return &traffic.Traffic{Keys: keys, Rate: units.Round(rate, rateDigits), Duration: duration}, nil
}

// sharedKeysOf is like keysOf, and also keeps the tenants of keys that have several.
func (p *planner) sharedKeysOf(w *window) (keys *partition.KeyTable, rate float64, err error) {
	// The table of keysOf gives all records of a key to one tenant. Here the original table is scaled to the same
	// counts instead, key by key, which keeps the proportions of the tenants.
	source := p.source.Keys
	if keys, rate, err = p.keysOf(w); err != nil || !p.bursty || source.SharedKeys() == 0 {
		return keys, rate, err
	}
	shared, err := scaled(source, func(key int, _ string) float64 {
		return float64(keys.Records(key)) / float64(max(1, source.Records(key)))
	})
	return shared, rate, err
}

// scaled returns a copy of a table in which the load that each key has for each tenant is multiplied by a factor.
func scaled(source *partition.KeyTable, factor func(key int, tenant string) float64) (*partition.KeyTable, error) {
	table, index := new(partition.KeyTable), map[string]int{}
	table.SetTenants(source.TenantNames())
	for i, name := range source.TenantNames() {
		index[name] = i
	}
	for key := range source.Len() {
		// Every key is added, even without load, so that the copy has the same indexes as the source.
		if _, err := table.Add(source.Key(key), 0, 0, index[source.Tenant(key)]); err != nil {
			return nil, err
		}
		for load := range source.Tenants(key) {
			f := factor(key, load.Tenant)
			records, bytes := int64(f*float64(load.Records)), int64(f*float64(load.Bytes))
			if err := table.Count(key, records, bytes); err != nil {
				return nil, err
			}
			if len(index) > 0 {
				table.Attribute(key, index[load.Tenant], records, bytes)
			}
		}
	}
	return table, nil
}

// Focus returns an experiment on the traffic, which has one strategy, in the windows that are worst for that strategy.
// The first experiment has the busiest consumer. A salted key can be hot at another time, and then a second experiment
// shows the order that is lost. In both, the strategy lists the hot keys of the whole input, as in a plan. A strategy
// that was sized and judged in one window would hide the keys that overload a consumer in another. A protection runs
// at the peak of the largest tenant, as in a review.
//
// Focus returns only e itself without OneWindow, or if the variant has other keys or another client.
func (ws *Windows) Focus(e *bench.Experiment) (list []*bench.Experiment, err error) {
	defer partition.Recover(&err)
	p, t := ws.planner, e.Traffic
	added := t.Hot != nil || t.Trends != traffic.Trends{}
	sameKeys := t.Keys == ws.traffic.Keys && t.KeyedBy() == traffic.ByUser && !added
	variant := partition.Topic{Client: e.Topic.Client, Encoding: p.source.Encoding}.WithDefaults()
	sameClient := variant.Client.Name == p.source.Client.Name && variant.SameMapping(p.source.Topic)
	if !ws.OneWindow || !sameKeys || !sameClient {
		return []*bench.Experiment{e}, nil
	}
	focus := func(keys *partition.KeyTable, rate float64) *bench.Experiment {
		focused := *e
		focused.Traffic = new(*t)
		focused.Traffic.Keys = keys
		focused.Traffic.Rate = rate * (t.Rate / ws.traffic.Rate) // The variant may have another rate than the comparison.
		if ws.planned != nil {
			focused.Traffic = p.withNames(focused.Traffic, *ws.planned)
		}
		focused.Excerpt = &bench.Excerpt{Keys: p.source.Keys, Peaks: p.largest, Scale: t.Rate / ws.traffic.Rate}
		return &focused
	}
	if _, protects := e.Strategies[0].(strategy.TenantPolicy); protects {
		peak := p.largestTenant()
		if peak == nil {
			return []*bench.Experiment{e}, nil
		}
		busiest, err := p.tenantTraffic(peak, e.Topic.Partitions)
		busiest = cmp.Or(busiest, ws.traffic)
		return []*bench.Experiment{focus(busiest.Keys, busiest.Rate)}, err
	}
	windows, err := ws.windowsFor(e)
	if err != nil {
		return nil, err
	}
	for _, w := range slices.Compact(windows) {
		keys, rate, err := p.sharedKeysOf(w)
		if err != nil {
			return nil, err
		}
		focused := focus(keys, rate)
		focused.Excerpt.OfPeak = w.total.rate / p.peakRate()
		list = append(list, focused)
	}
	return list, nil
}

// windowsFor returns the windows of [Windows.Focus].
func (ws *Windows) windowsFor(e *bench.Experiment) ([]*window, error) {
	p, n, s := ws.planner, e.Topic.Partitions, e.Strategies[0]
	hashed := withGroup(n, min(n, cmp.Or(e.Group.Consumers, n)))
	hashed.threads = max(1, e.Group.Threads)
	// A variant with twice the rate is sized as the planner's traffic is for consumers of half the speed.
	throughput := 1e9 / e.Group.Service.Mean() * ws.traffic.Rate / e.Traffic.Rate
	a, busiest, err := p.routedBy(s, hashed, throughput)
	if err != nil {
		return nil, err
	}
	salts, _ := s.(*strategy.Salted)
	asPlanned := ws.planned != nil && salts != nil && salts.Table != nil
	if asPlanned {
		a = *ws.planned
	}
	for i, loads := range p.loads(a) {
		busiest[i] = max(busiest[i], slices.Max(ratesOf(p.owners(a).sum(loads))))
	}
	worst := floats.MaxIdx(busiest)
	windows := []*window{cmp.Or(p.windowAbove(busiest[worst], a, p.owners(a)), p.windows[worst])}
	if asPlanned {
		return append(windows, p.decidingWindow(a)), nil
	}
	salted := make([]float64, len(p.windows))
	for i, r := range a.table {
		if len(r.partitions) > 1 {
			floats.Add(salted, p.top[i].rates)
		}
	}
	if slices.Max(salted) > 0 {
		windows = append(windows, p.windows[floats.MaxIdx(salted)])
	}
	return windows, nil
}

// routedBy adds to plain hashing the routes that a strategy gives the top keys, if the strategy has a fixed list. The
// throughput is that of one thread. routedBy also returns the highest rate of any partition outside the topic, by window.
func (p *planner) routedBy(s strategy.Strategy, a allocation, throughput float64) (_ allocation, elsewhere []float64, err error) {
	elsewhere = make([]float64, len(p.windows))
	if !strategy.ListsByPeaks(s) {
		return a, elsewhere, nil
	}
	keys := new(partition.KeyTable)
	for _, k := range p.largest.Keys {
		if _, err := keys.Add(k.Key, 0, 0, 0); err != nil {
			return a, nil, err
		}
	}
	client := p.source.Client.ForEncoding(p.source.Encoding)
	info := strategy.StreamInfo{
		Topic:   partition.Topic{Client: client, Encoding: p.source.Encoding, Partitions: a.partitions},
		Unkeyed: partition.DefaultUnkeyed(client), Keys: keys, ThreadsEach: a.threads, Throughput: units.Rate{PerSecond: throughput},
		Peaks: func() *traffic.Peaks { return p.largest }, Owners: func(int) []int { return p.owners(a) },
	}
	if s, ok := s.(*strategy.Isolated); ok && s.Topic == "" { // This also moves small keys.
		sized, err := s.Sized(info)
		if err != nil {
			return a, nil, err
		}
		return p.isolate(a, min(sized.(*strategy.Isolated).Partitions, a.partitions-1)), elsewhere, nil
	}
	build, err := s.Builder(info)
	if err != nil {
		return a, nil, err
	}
	router, err := build(keys, a.partitions)
	if err != nil {
		return a, nil, err
	}
	outside := map[[2]int]float64{} // by slot and window
	for i, k := range p.top {
		slots, _ := salting.Parts(router, i)
		if slot, fixed := partition.FixedSlot(router, i); fixed {
			slots = []int32{slot}
		}
		r := route{key: k.key}
		for _, slot := range slots {
			if int(slot) < a.partitions {
				r.partitions = append(r.partitions, int(slot))
				continue
			}
			for w, rate := range k.rates {
				at := [2]int{int(slot), w}
				outside[at] += rate / float64(len(slots))
				elsewhere[w] = max(elsewhere[w], outside[at])
			}
		}
		a.table = append(a.table, r)
	}
	return a, elsewhere, nil
}
