package bench

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A source is the stream that all cells of a run share, with its keys as they are
// written.
type source struct {
	*workload.Stream
	keys  *partition.KeyTable
	rates *workload.Rates
	watch *metrics.KeyWatch

	tenants *TenantFacts // nil if there are none
	noisy   []int32      // tenants whose victims are looked for
	listed  []int32      // tenants whose records on each partition are counted: noisy ones and those with the highest rates
}

// A cell plays the stream through one strategy at one partition count, with or without
// a noisy tenant.
type cell struct {
	scenario   *Scenario
	job        cellJob
	of         *source
	hotKeys    *int
	detected   *detection               // nil unless producers detect hot keys
	lookout    *lookout                 // nil unless the router looks at lag
	heldUp     *heldUp                  // nil unless there are quotas
	gate       *gate                    // nil unless they hold at producers
	unfinished []int64                  // by tenant: records after the warm-up that wait at the gate when the run ends
	fair       bool                     // consumers take turns between tenants
	weight     func(tenant int32) int64 // of their turns; nil: all are equal

	phases []routed
	now    int   // index of the phase
	until  int64 // when the next one begins

	sim          *sim.Sim
	latency      *metrics.Latency
	loads        *metrics.Loads
	lag          *metrics.Lag
	order        *metrics.Order
	resequencing *metrics.Resequencing // nil without a re-sequencer
	changeovers  []*metrics.Changeover // of each change of the scenario
	tenants      *metrics.Tenants      // nil if there are none
	since        []int64               // when each slot of the last layout comes to be
	slots        []int32
	others       partition.Batch // records that are not of a tenant that is left out

	rerouted   bool // a record was placed differently than the client would
	plainSlots []int32

	keyLoads *metrics.KeyLoads
	service  sim.Service
}

// A routed stretch of the run has one partition count.
type routed struct {
	from       int64
	partitions int
	router     partition.Router
	plain      partition.Router // of the client, while it is compared with router
	records    int64
	bytes      int64
}

// windowsPerRun is into how many windows loads are counted.
const windowsPerRun = 100

// cell prepares a row.
func (s *Scenario) cell(job cellJob, of *source, seed uint64) (*cell, error) {
	c := &cell{scenario: s, job: job, of: of}
	wrong := func(err error) error {
		return fmt.Errorf("strategy %s over %d partitions: %w", job.label(), job.partitions, err)
	}
	unkeyed := partition.DefaultUnkeyed(s.client)
	if p := s.Topic.Producer; p != nil {
		unkeyed = p.over(unkeyed)
	}
	unkeyed.Seed = seed
	duration := of.Duration()
	c.phases = []routed{{partitions: job.partitions}}
	for _, growth := range s.growths(duration) {
		c.phases = append(c.phases, routed{from: int64(growth.At), partitions: growth.Partitions})
	}
	facts := StreamFacts{
		Client: s.client, Unkeyed: unkeyed, Encoding: s.encoding, Keys: of.keys, Rates: of.rates, Seed: seed,
		Partitions: c.phases[len(c.phases)-1].partitions,
		HotKeys:    func(n int) { c.hotKeys = &n }, Tenants: of.tenants, Producers: s.Workload.Producers,
		Detects: func(truth hotkeys.Source) func(hotkeys.Switch) {
			c.detected = newDetection(truth, of.Duration())
			return c.detected.switched
		},
	}
	build, err := job.Value.Builder(facts)
	if err != nil {
		return nil, wrong(err)
	}
	if of.tenants != nil {
		c.heldUp = &heldUp{make([]metrics.HeldUp, len(of.tenants.Names)), duration}
	}
	if c.gate, err = newGate(job.Value, facts, c.heldUp, s.hasSizes()); err != nil {
		return nil, wrong(err)
	}
	if c.gate != nil {
		c.gate.missed, c.unfinished = c.missed, make([]int64, len(of.tenants.Names))
	}
	config := s.simulation(job.partitions, seed, duration)
	if err := discipline(&config, job.Value, facts, c.heldUp, s.hasSizes()); err != nil {
		return nil, wrong(err)
	}
	if c.gate == nil && config.Intake == nil {
		c.heldUp = nil
	}
	if c.fair = config.Fair != nil; c.fair {
		c.weight = config.Fair.Weight
	}
	for i := range c.phases {
		p := &c.phases[i]
		if p.router, err = build(of.keys, p.partitions); err != nil {
			return nil, wrong(err)
		}
		if job.without == nobody && !c.isBaseline() {
			if p.plain, err = facts.Plain()(of.keys, p.partitions); err != nil {
				return nil, wrong(err)
			}
		}
		layout := partition.LayoutOf(p.router, p.partitions)
		if i == 0 {
			config.Layout = layout
		} else {
			config.Growths = append(config.Growths, sim.Growth{At: p.from, Layout: layout, Migration: job.migration.simulated()})
		}
	}
	c.lookout = newLookout(c.phases, config.Since())
	c.enter(0)
	c.since, c.service = config.Since(), config.Service
	observers, err := c.collect(duration)
	if err != nil {
		return nil, wrong(err)
	}
	if c.lookout != nil {
		observers = append(observers, c.lookout.feed)
	}
	if c.sim, err = sim.New(config, observers...); err != nil {
		return nil, wrong(err)
	}
	return c, nil
}

// collect makes the collectors. Without a noisy tenant only that of the others is
// needed.
func (c *cell) collect(duration int64) (list []sim.Observer, err error) {
	warmup := int64(c.scenario.Workload.Warmup)
	if c.of.tenants != nil {
		c.tenants = metrics.NewTenants(len(c.of.tenants.Names), len(c.since), warmup, duration)
		list = append(list, c.tenants)
	}
	if c.job.without != nobody {
		return list, nil
	}
	if c.tenants != nil {
		c.tenants.Watch(c.of.listed, len(c.since))
	}
	entities := c.of.Entities()
	var splits func(int) bool
	if entities == 0 {
		entities = c.of.keys.Len()
		if router := c.phases[0].router; len(c.phases) == 1 { // else a key may move
			splits = func(key int) bool { return c.splits(router, key) }
		}
	}
	c.latency = metrics.NewLatency(warmup)
	c.loads = metrics.NewLoads(c.since, max(1, (duration+windowsPerRun-1)/windowsPerRun))
	c.lag = metrics.NewLag(len(c.since), metrics.LagStep(duration), duration).LastArrival(duration)
	if c.fair {
		c.lag.AnyOrder()
	}
	c.order = metrics.NewOrder(entities, len(c.since), splits)
	c.keyLoads = metrics.NewKeyLoads(c.of.watch, len(c.since))
	list = append(list, c.latency, c.loads, c.lag, c.order, c.keyLoads)
	if r := c.scenario.Consumers.Resequencer; r != nil {
		if c.resequencing, err = r.collector(entities, splits); err != nil {
			return nil, err
		}
		list = append(list, c.resequencing)
	}
	for _, change := range c.scenario.Changes {
		m := metrics.NewChangeover(int64(change.At))
		c.changeovers, list = append(c.changeovers, m), append(list, m)
	}
	return list, nil
}

// enter begins a phase.
func (c *cell) enter(phase int) {
	if phase > 0 {
		partition.PassOn(c.phases[c.now].router, c.phases[phase].router)
		if plain := c.phases[phase].plain; plain != nil {
			partition.PassOn(c.phases[c.now].plain, plain)
		}
	}
	c.now, c.until = phase, math.MaxInt64
	if phase+1 < len(c.phases) {
		c.until = c.phases[phase+1].from
	}
}

// push takes the next records that are sent.
func (c *cell) push(b *partition.Batch) {
	if c.gate != nil {
		c.gate.pass(b, c.route)
		return
	}
	c.route(b)
}

// end is called when all records are sent.
func (c *cell) end() {
	if c.gate != nil {
		c.gate.close(c.route)
	}
}

// route routes records that enter the topic and hands them to the simulator.
func (c *cell) route(b *partition.Batch) {
	for {
		n := b.Len()
		if n == 0 {
			return
		}
		if now := b.Time[0]; now >= c.until {
			c.enter(c.now + 1)
			continue
		} else if c.lookout != nil && now >= c.lookout.next {
			c.lookout.look(now, c.sim, c.phases[c.now].router)
		}
		until := c.until
		if c.lookout != nil {
			until = min(until, c.lookout.next)
		}
		to := n
		if b.Time[n-1] >= until {
			to = sort.Search(n, func(i int) bool { return b.Time[i] >= until })
		}
		part := b.Part(0, to)
		p := &c.phases[c.now]
		if cap(c.slots) < to {
			c.slots = make([]int32, to)
		}
		slots := c.slots[:to]
		p.router.Route(&part, slots)
		c.compareWithClient(&part, slots)
		p.records += int64(to)
		for _, bytes := range part.Bytes {
			p.bytes += int64(bytes)
		}
		c.sim.Push(&part, slots)
		if to == n {
			return
		}
		rest := b.Part(to, n)
		b = &rest
	}
}

// finish works off what is left and makes the result. Each of calm has played the same
// without one noisy tenant.
func (c *cell) finish(calm []*cell) (*Result, error) {
	for _, played := range append(calm[:len(calm):len(calm)], c) {
		if err := played.sim.Finish(); err != nil {
			return nil, fmt.Errorf("strategy %s over %d partitions: %w", c.job.label(), c.job.partitions, err)
		}
	}
	r := &Result{
		Strategy: c.job.Name, Label: c.job.label(), Parameters: c.job.Parameters(), Basis: "modelled", Partitions: c.job.partitions, Runs: 1,
		Migration: c.job.migration, Sweep: c.job.sweep(), HotKeys: c.hotKeys, strategyLabel: c.job.Label(),
	}
	r.DurationSeconds, r.Tenants = seconds(c.of.Duration()), len(c.of.Tenants())
	if c.detected != nil {
		c.detected.finish(r)
	}
	c.quotas(r)
	c.balance(r)
	c.delays(r)
	c.ordering(r)
	c.changes(r)
	if c.tenants != nil {
		c.fairness(r, calm)
	}
	c.warn(r)
	c.incompleteLatencies(r)
	return r, nil
}

// balance fills in loads.
func (c *cell) balance(r *Result) {
	records, bytes := c.loads.Records(), c.loads.Bytes()
	layout := c.sim.Layout()
	worst, worstBytes, heaviest := 0.0, 0.0, 0
	existing := c.existing()
	for slot, n := range records {
		topic, number := layout.At(slot)
		even, evenBytes := c.even(slot, existing)
		r.Load = append(r.Load, SlotLoad{layout[topic].Name, number, n, bytes[slot], even})
		r.Records += n
		r.Bytes += bytes[slot]
		if even > 0 && float64(n)/even > worst {
			worst, heaviest = float64(n)/even, slot
		}
		if evenBytes > 0 {
			worstBytes = max(worstBytes, float64(bytes[slot])/evenBytes)
		}
	}
	r.HeavyKeys = c.heavy()
	if r.Bytes > 0 {
		r.BytesImbalance = &worstBytes
	}
	if r.Records > 0 {
		r.Imbalance, r.Heaviest = &worst, c.heaviest(heaviest)
		r.WindowImbalanceP50, r.WindowImbalanceP99 = pointer(c.loads.WindowImbalance(0.5)), pointer(c.loads.WindowImbalance(0.99))
	}
	r.ImbalanceFloor = c.floor(r)
	for _, w := range c.loads.Windows() {
		r.Windows = append(r.Windows, WindowLoad{seconds(w.Start), w.Records, w.Imbalance, w.Slot})
	}
	for _, server := range c.sim.Servers() {
		r.UtilisationMax = max(r.UtilisationMax, server.Load(c.of.Duration()), server.Peak.Utilisation)
	}
	r.LoadMax, _ = c.busiest()
}

// floor returns the imbalance that the heaviest key makes alone, however evenly its
// records lie on the partitions that it reaches: max(1, N·p/d) with its share p on d of N
// partitions. It is nil where even shares differ.
func (c *cell) floor(r *Result) *float64 {
	records, slots := c.keyLoads.Heaviest()
	if slots == 0 || len(c.phases) > 1 {
		return nil
	}
	return pointer(max(1, float64(records)/float64(slots)*float64(len(r.Load))/float64(r.Records)))
}

// busiest returns the largest load of a server and what share of a whole run at
// normal speed that server can do.
func (c *cell) busiest() (load, capacity float64) {
	duration := c.of.Duration()
	for _, server := range c.sim.Servers() {
		if l := server.Load(duration); l > load {
			load, capacity = l, float64(server.Capacity)/float64(duration)
		}
	}
	return load, capacity
}

// even returns the records and bytes that a slot would have if, in each phase, all
// slots that exist had the same.
func (c *cell) even(slot int, existing []int) (records, bytes float64) {
	for i, p := range c.phases {
		if c.since[slot] > p.from {
			continue
		}
		records += float64(p.records) / float64(existing[i])
		bytes += float64(p.bytes) / float64(existing[i])
	}
	return records, bytes
}

// existing returns how many slots there are in each phase.
func (c *cell) existing() []int {
	counts := make([]int, len(c.phases))
	for i, p := range c.phases {
		for _, since := range c.since {
			if since <= p.from {
				counts[i]++
			}
		}
	}
	return counts
}

func seconds[T int64 | float64](ns T) float64 { return float64(ns) / 1e9 }

// pointer returns nil for a figure that does not exist or is unbounded.
func pointer(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

// seriesPoints is how many points a series has at most, and how many of them it has
// after the end of the traffic if it needs as many for both.
const (
	seriesPoints = 600
	drainPoints  = 200
)

// delays fills in lag and latency.
func (c *cell) delays(r *Result) {
	r.LagMax, r.AgeMaxSeconds = c.lag.Max().Value, seconds(c.lag.AgeMax().Value)
	r.DrainSeconds = seconds(max(0, c.lag.Drained()-c.of.Duration()))
	if h := &c.latency.Total; h.Count() > 0 {
		r.LatencyMeanSeconds, r.LatencyMaxSeconds = pointer(seconds(h.Mean())), maxLatency(h)
		r.LatencyP50Seconds, r.LatencyP99Seconds = pointer(seconds(h.Quantile(0.5))), pointer(seconds(h.Quantile(0.99)))
	}
	c.lags(r)
	samples := c.lag.Samples()
	within := sort.Search(len(samples), func(i int) bool { return samples[i].Time > c.of.Duration() })
	after := min(len(samples)-within, max(drainPoints, seriesPoints-within))
	r.Series = append(points(samples[:within], seriesPoints-after), points(samples[within:], after)...)
}

// leastLag is the length of a queue that is no lag however slow consumers are.
const leastLag = 100

// lags fills in when the worst partition lags.
func (c *cell) lags(r *Result) {
	second := 1e9 / c.service.Mean() // records
	if c.service.PerByte {
		second *= float64(r.Records) / max(float64(r.Bytes), 1)
	}
	r.LagAbove = max(leastLag, int64(second+0.5))
	spells := c.lag.Spells(r.LagAbove)
	r.LagSpells, r.LagTotalSeconds, r.LagLongestSeconds = spells.Count, seconds(spells.Total), seconds(spells.Longest)
	if spells.Count > 0 {
		r.LagFromSeconds, r.LagUntilSeconds = pointer(seconds(spells.From)), pointer(seconds(spells.Until))
	}
}

// points makes up to so many points of samples, each the worst of several, and one
// of the last sample alone: in the end everything is done.
func points(samples []metrics.LagSample, most int) (list []SeriesPoint) {
	if n := len(samples); n > most && most > 1 {
		return append(thin(samples[:n-1], most-1), thin(samples[n-1:], 1)...)
	}
	return thin(samples, most)
}

func thin(samples []metrics.LagSample, most int) (list []SeriesPoint) {
	each := max(1, (len(samples)+most-1)/max(most, 1))
	for from := 0; from < len(samples); from += each {
		var p SeriesPoint
		for _, s := range samples[from:min(from+each, len(samples))] {
			p.Seconds = seconds(s.Time)
			p.LagMax, p.LagTotal = max(p.LagMax, s.Worst), max(p.LagTotal, s.Total)
			p.AgeSeconds = max(p.AgeSeconds, seconds(s.Age))
		}
		list = append(list, p)
	}
	return list
}

// worstKeys is how many keys a result lists whose order suffers.
const worstKeys = 5

// ordering fills in what becomes of the order.
func (c *cell) ordering(r *Result) {
	o := c.order
	r.ReorderedShare, r.ReorderedRecords, r.KeysReordered = o.ReorderedShare(), o.Reordered(), o.EntitiesReordered()
	r.ExtentMax, r.LateMaxSeconds, r.FreeRunMax = o.ExtentMax(), seconds(o.LateTimeMax()), o.FreeRunMax()
	r.ResequencerMax, r.HeldShare = o.ResequencerMax(), o.HeldShare()
	r.ResequencerMeanSeconds, r.ResequencerMaxSeconds = seconds(o.DelayMean()), seconds(o.DelayMax())
	if c.resequencing != nil {
		resequencing(r, c.resequencing)
	}
	f := o.Fanout()
	r.Keys, r.FanOutMax, r.FanOutMean, r.OrderedKeyShare, r.OrderedRecordShare = f.Entities, f.Max, f.MeanOfAll(), f.OrderedShare(), f.OrderedRecordShare()
	r.WorstKeys = []LostOrder{}
	for _, w := range o.Worst(worstKeys) {
		r.WorstKeys = append(r.WorstKeys, LostOrder{
			KeyText: c.entityName(w.Entity), Records: w.Records, Reordered: w.Reordered,
			ExtentMax: w.ExtentMax, ResequencerMax: w.ResequencerMax, FanOut: o.FanoutOf(w.Entity),
		})
	}
}

// entityName returns the name of a key or another entity.
func (c *cell) entityName(i int) partition.KeyText {
	if c.of.Entities() > 0 {
		return partition.TextOf(c.of.EntityName(i))
	}
	return c.of.keys.Text(i, c.scenario.encoding)
}

// warn adds doubts that travel with the figures.
func (c *cell) warn(r *Result) {
	r.Warnings = []string{}
	add := func(format string, values ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, values...)) }
	who := "member"
	if c.scenario.Consumers.Threads == "per-partition" {
		who = "partition"
	}
	peak := slices.MaxFunc(c.sim.Servers(), func(a, b sim.ServerLoad) int {
		return cmp.Compare(a.Peak.LowerBound, b.Peak.LowerBound)
	}).Peak
	if r.LoadMax > 1 {
		slow := ""
		if _, capacity := c.busiest(); capacity < 1 {
			slow = fmt.Sprintf(", in which it does %s of what one at normal speed does that is there all along", metrics.Percent(capacity))
		}
		add("the busiest %s is given more work than it can do in the run%s: the longer the traffic lasts, the larger are lag and latencies", who, slow)
	} else if peak.LowerBound > 1 {
		add("a %s is overloaded for part of the run: its utilisation is %s from %v to %v",
			who, metrics.Percent(peak.Utilisation), units.Duration(peak.From), units.Duration(peak.To))
	}
	r.Warnings = append(r.Warnings, c.ineffective(r)...)
	if f, is := c.job.Value.(forgetful); is && len(c.phases) > 1 {
		add("%s", f.forgets())
	}
	if c.scenario.Consumers.Threads == "per-partition" && slices.ContainsFunc(c.scenario.Changes, func(c TopicChange) bool { return c.Members > 0 }) {
		add("each partition has a thread of its own, so that the number of members changes nothing")
	}
	if r.Records == 0 {
		add("no records came")
	}
}

// label names the row.
func (r row) label() string {
	named := slices.Clone(r.shown)
	for _, s := range r.settings {
		named = append(named, s.Path)
	}
	label := r.Label(named...)
	if r.twin > 0 {
		label += fmt.Sprintf(" #%d", r.twin)
	}
	if r.migration != "" {
		label += " " + string(r.migration)
	}
	for _, s := range r.outside {
		label += " " + shortPath(s.Path) + "=" + s.Value
	}
	return label
}

// shortPath returns the last two names of a path.
func shortPath(path string) string {
	names := strings.Split(path, ".")
	return strings.Join(names[max(0, len(names)-2):], ".")
}

func (r row) sweep() []Setting {
	return append(append([]Setting(nil), r.outside...), r.settings...)
}
