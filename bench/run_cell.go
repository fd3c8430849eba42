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

// A sharedStream is the stream that all cells of a run share, with its keys as they are
// written.
type sharedStream struct {
	*workload.Stream
	keys  *partition.KeyTable
	rates *workload.Rates
	watch *metrics.KeyWatch

	tenants *TenantInfo // nil if there are none
	noisy   []int32     // tenants whose victims are looked for
	listed  []int32     // tenants whose records on each partition are counted: noisy ones and those with the highest rates
}

// A trial plays the stream through one strategy at one partition count, with or without
// a noisy tenant.
type trial struct {
	scenario   *Scenario
	spec       trialSpec
	stream     *sharedStream
	hotKeys    *int
	detection  *detectionScore          // nil unless producers detect hot keys
	lagPoller  *lagPoller               // nil unless the router looks at lag
	quotaStats *quotaStats              // nil unless there are quotas
	quota      *producerQuota           // nil unless they hold at producers
	unfinished []int64                  // by tenant: records after the warm-up that wait at the gate when the run ends
	fair       bool                     // consumers take turns between tenants
	weight     func(tenant int32) int64 // of their turns; nil: all are equal

	phases   []phase
	phase    int   // index of the phase
	phaseEnd int64 // when the next one begins

	sim          *sim.Sim
	latency      *metrics.Latency
	loads        *metrics.Loads
	lag          *metrics.Lag
	order        *metrics.Order
	resequencing *metrics.Resequencing // nil without a re-sequencer
	migrations   []*metrics.Changeover // of each change of the scenario
	tenants      *metrics.Tenants      // nil if there are none
	createdAt    []int64               // when each slot of the last layout comes to be
	slots        []int32
	filtered     partition.Batch // records that are not of a tenant that is left out

	rerouted    bool // a record was placed differently than the client would
	clientSlots []int32

	keyLoads *metrics.KeyLoads
	service  sim.Service
}

// A phase stretch of the run has one partition count.
type phase struct {
	from         int64
	partitions   int
	router       partition.Router
	clientRouter partition.Router // of the client, while it is compared with router
	records      int64
	bytes        int64
}

// windowsPerRun is into how many windows loads are counted.
const windowsPerRun = 100

// cell prepares a row.
func (s *Scenario) cell(job trialSpec, of *sharedStream, seed uint64) (*trial, error) {
	c := &trial{scenario: s, spec: job, stream: of}
	invalid := func(err error) error {
		return fmt.Errorf("strategy %s over %d partitions: %w", job.FullLabel(), job.partitions, err)
	}
	unkeyed := partition.DefaultUnkeyed(s.Client)
	if p := s.Topic.Producer; p != nil {
		unkeyed = p.Apply(unkeyed)
	}
	unkeyed.Seed = seed
	duration := of.Duration()
	c.phases = []phase{{partitions: job.partitions}}
	for _, growth := range s.Resizes(duration) {
		c.phases = append(c.phases, phase{from: int64(growth.At), partitions: growth.Partitions})
	}
	info := StreamInfo{
		Client: s.Client, Unkeyed: unkeyed, Encoding: s.Encoding, Keys: of.keys, Rates: of.rates, Seed: seed,
		Partitions: c.phases[len(c.phases)-1].partitions,
		OnHotKeys:  func(n int) { c.hotKeys = &n }, Tenants: of.tenants, Producers: s.Workload.Producers,
		OnDetect: func(truth hotkeys.Source) func(hotkeys.Switch) {
			c.detection = newDetectionScore(truth, of.Duration())
			return c.detection.onSwitch
		},
	}
	build, err := job.Value.Builder(info)
	if err != nil {
		return nil, invalid(err)
	}
	if of.tenants != nil {
		c.quotaStats = &quotaStats{make([]metrics.HeldUp, len(of.tenants.Names)), duration}
	}
	if c.quota, err = newProducerQuota(job.Value, info, c.quotaStats, s.HasSizes()); err != nil {
		return nil, invalid(err)
	}
	if c.quota != nil {
		c.quota.recordUnadmitted, c.unfinished = c.recordUnadmitted, make([]int64, len(of.tenants.Names))
	}
	config := s.SimConfig(job.partitions, seed, duration)
	if err := configureConsumers(&config, job.Value, info, c.quotaStats, s.HasSizes()); err != nil {
		return nil, invalid(err)
	}
	if c.quota == nil && config.Intake == nil {
		c.quotaStats = nil
	}
	if c.fair = config.Fair != nil; c.fair {
		c.weight = config.Fair.Weight
	}
	for i := range c.phases {
		p := &c.phases[i]
		if p.router, err = build(of.keys, p.partitions); err != nil {
			return nil, invalid(err)
		}
		if job.excluded == noTenant && !c.isKeyHash() {
			if p.clientRouter, err = info.ClientBuilder()(of.keys, p.partitions); err != nil {
				return nil, invalid(err)
			}
		}
		layout := partition.LayoutOf(p.router, p.partitions)
		if i == 0 {
			config.Layout = layout
		} else {
			config.Growths = append(config.Growths, sim.Growth{At: p.from, Layout: layout, Migration: job.Migration.Mode()})
		}
	}
	c.lagPoller = newLagPoller(c.phases, config.Since())
	c.enterPhase(0)
	c.createdAt, c.service = config.Since(), config.Service
	observers, err := c.newCollectors(duration)
	if err != nil {
		return nil, invalid(err)
	}
	if c.lagPoller != nil {
		observers = append(observers, c.lagPoller.feed)
	}
	if c.sim, err = sim.New(config, observers...); err != nil {
		return nil, invalid(err)
	}
	return c, nil
}

// newCollectors makes the collectors. Without a noisy tenant only that of the others is
// needed.
func (c *trial) newCollectors(duration int64) (list []sim.Observer, err error) {
	warmup := int64(c.scenario.Workload.Warmup)
	if c.stream.tenants != nil {
		c.tenants = metrics.NewTenants(len(c.stream.tenants.Names), len(c.createdAt), warmup, duration)
		list = append(list, c.tenants)
	}
	if c.spec.excluded != noTenant {
		return list, nil
	}
	if c.tenants != nil {
		c.tenants.Watch(c.stream.listed, len(c.createdAt))
	}
	entities := c.stream.Entities()
	var splits func(int) bool
	if entities == 0 {
		entities = c.stream.keys.Len()
		if router := c.phases[0].router; len(c.phases) == 1 { // else a key may move
			splits = func(key int) bool { return c.mayReorder(router, key) }
		}
	}
	c.latency = metrics.NewLatency(warmup)
	c.loads = metrics.NewLoads(c.createdAt, max(1, (duration+windowsPerRun-1)/windowsPerRun))
	c.lag = metrics.NewLag(len(c.createdAt), metrics.LagStep(duration), duration).LastArrival(duration)
	if c.fair {
		c.lag.AnyOrder()
	}
	c.order = metrics.NewOrder(entities, len(c.createdAt), splits)
	c.keyLoads = metrics.NewKeyLoads(c.stream.watch, len(c.createdAt))
	list = append(list, c.latency, c.loads, c.lag, c.order, c.keyLoads)
	if r := c.scenario.Consumers.Resequencer; r != nil {
		if c.resequencing, err = r.collector(entities, splits); err != nil {
			return nil, err
		}
		list = append(list, c.resequencing)
	}
	for _, change := range c.scenario.Changes {
		m := metrics.NewChangeover(int64(change.At))
		c.migrations, list = append(c.migrations, m), append(list, m)
	}
	return list, nil
}

// enterPhase begins a phase.
func (c *trial) enterPhase(phase int) {
	if phase > 0 {
		partition.PassOn(c.phases[c.phase].router, c.phases[phase].router)
		if plain := c.phases[phase].clientRouter; plain != nil {
			partition.PassOn(c.phases[c.phase].clientRouter, plain)
		}
	}
	c.phase, c.phaseEnd = phase, math.MaxInt64
	if phase+1 < len(c.phases) {
		c.phaseEnd = c.phases[phase+1].from
	}
}

// push takes the next records that are sent.
func (c *trial) push(b *partition.Batch) {
	if c.quota != nil {
		c.quota.pass(b, c.route)
		return
	}
	c.route(b)
}

// flush is called when all records are sent.
func (c *trial) flush() {
	if c.quota != nil {
		c.quota.close(c.route)
	}
}

// route routes records that enter the topic and hands them to the simulator.
func (c *trial) route(b *partition.Batch) {
	for {
		n := b.Len()
		if n == 0 {
			return
		}
		if now := b.Time[0]; now >= c.phaseEnd {
			c.enterPhase(c.phase + 1)
			continue
		} else if c.lagPoller != nil && now >= c.lagPoller.next {
			c.lagPoller.poll(now, c.sim, c.phases[c.phase].router)
		}
		until := c.phaseEnd
		if c.lagPoller != nil {
			until = min(until, c.lagPoller.next)
		}
		to := n
		if b.Time[n-1] >= until {
			to = sort.Search(n, func(i int) bool { return b.Time[i] >= until })
		}
		part := b.Part(0, to)
		p := &c.phases[c.phase]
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

// result works off what is left and makes the result. Each of calm has played the same
// without one noisy tenant.
func (c *trial) result(baselines []*trial) (*Result, error) {
	for _, played := range append(baselines[:len(baselines):len(baselines)], c) {
		if err := played.sim.Finish(); err != nil {
			return nil, fmt.Errorf("strategy %s over %d partitions: %w", c.spec.FullLabel(), c.spec.partitions, err)
		}
	}
	r := &Result{
		Strategy: c.spec.Name, Label: c.spec.FullLabel(), Parameters: c.spec.Parameters(), Basis: "modelled", Partitions: c.spec.partitions, Runs: 1,
		Migration: c.spec.Migration, Sweep: c.spec.Settings(), HotKeys: c.hotKeys, strategyLabel: c.spec.Label(),
	}
	r.DurationSeconds, r.Tenants = seconds(c.stream.Duration()), len(c.stream.Tenants())
	if c.detection != nil {
		c.detection.finish(r)
	}
	c.setQuotas(r)
	c.setBalance(r)
	c.setLatency(r)
	c.setOrdering(r)
	c.setChangeCosts(r)
	if c.tenants != nil {
		c.setFairness(r, baselines)
	}
	c.setWarnings(r)
	c.markIncompleteLatencies(r)
	return r, nil
}

// setBalance fills in loads.
func (c *trial) setBalance(r *Result) {
	records, bytes := c.loads.Records(), c.loads.Bytes()
	layout := c.sim.Layout()
	worst, worstBytes, heaviest := 0.0, 0.0, 0
	existing := c.slotsPerPhase()
	for slot, n := range records {
		topic, number := layout.At(slot)
		even, evenBytes := c.evenLoad(slot, existing)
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
	r.HeavyKeys = c.heavyKeys()
	if r.Bytes > 0 {
		r.BytesImbalance = &worstBytes
	}
	if r.Records > 0 {
		r.Imbalance, r.Heaviest = &worst, c.heaviest(heaviest)
		r.WindowImbalanceP50, r.WindowImbalanceP99 = pointer(c.loads.WindowImbalance(0.5)), pointer(c.loads.WindowImbalance(0.99))
	}
	r.ImbalanceFloor = c.imbalanceLowerBound(r)
	for _, w := range c.loads.Windows() {
		r.Windows = append(r.Windows, WindowLoad{seconds(w.Start), w.Records, w.Imbalance, w.Slot})
	}
	for _, server := range c.sim.Servers() {
		r.UtilisationMax = max(r.UtilisationMax, server.Load(c.stream.Duration()), server.Peak.Utilisation)
	}
	r.LoadMax, _ = c.busiest()
}

// imbalanceLowerBound returns the imbalance that the heaviest key makes alone, however evenly its
// records lie on the partitions that it reaches: max(1, N·p/d) with its share p on d of N
// partitions. It is nil where even shares differ.
func (c *trial) imbalanceLowerBound(r *Result) *float64 {
	records, slots := c.keyLoads.Heaviest()
	if slots == 0 || len(c.phases) > 1 {
		return nil
	}
	return pointer(max(1, float64(records)/float64(slots)*float64(len(r.Load))/float64(r.Records)))
}

// busiest returns the largest load of a server and what share of a whole run at
// normal speed that server can do.
func (c *trial) busiest() (load, capacity float64) {
	duration := c.stream.Duration()
	for _, server := range c.sim.Servers() {
		if l := server.Load(duration); l > load {
			load, capacity = l, float64(server.Capacity)/float64(duration)
		}
	}
	return load, capacity
}

// evenLoad returns the records and bytes that a slot would have if, in each phase, all
// slots that exist had the same.
func (c *trial) evenLoad(slot int, existing []int) (records, bytes float64) {
	for i, p := range c.phases {
		if c.createdAt[slot] > p.from {
			continue
		}
		records += float64(p.records) / float64(existing[i])
		bytes += float64(p.bytes) / float64(existing[i])
	}
	return records, bytes
}

// slotsPerPhase returns how many slots there are in each phase.
func (c *trial) slotsPerPhase() []int {
	counts := make([]int, len(c.phases))
	for i, p := range c.phases {
		for _, since := range c.createdAt {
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

// setLatency fills in lag and latency.
func (c *trial) setLatency(r *Result) {
	r.LagMax, r.AgeMaxSeconds = c.lag.Max().Value, seconds(c.lag.AgeMax().Value)
	r.DrainSeconds = seconds(max(0, c.lag.Drained()-c.stream.Duration()))
	if h := &c.latency.Total; h.Count() > 0 {
		r.LatencyMeanSeconds, r.LatencyMaxSeconds = pointer(seconds(h.Mean())), maxLatency(h)
		r.LatencyP50Seconds, r.LatencyP99Seconds = pointer(seconds(h.Quantile(0.5))), pointer(seconds(h.Quantile(0.99)))
	}
	c.setLagEpisodes(r)
	samples := c.lag.Samples()
	within := sort.Search(len(samples), func(i int) bool { return samples[i].Time > c.stream.Duration() })
	after := min(len(samples)-within, max(drainPoints, seriesPoints-within))
	r.Series = append(downsample(samples[:within], seriesPoints-after), downsample(samples[within:], after)...)
}

// minLagThreshold is the length of a queue that is no lag however slow consumers are.
const minLagThreshold = 100

// setLagEpisodes fills in when the worst partition lags.
func (c *trial) setLagEpisodes(r *Result) {
	second := 1e9 / c.service.Mean() // records
	if c.service.PerByte {
		second *= float64(r.Records) / max(float64(r.Bytes), 1)
	}
	r.LagAbove = max(minLagThreshold, int64(second+0.5))
	spells := c.lag.Spells(r.LagAbove)
	r.LagEpisodes, r.LagTotalSeconds, r.LagLongestSeconds = spells.Count, seconds(spells.Total), seconds(spells.Longest)
	if spells.Count > 0 {
		r.LagFromSeconds, r.LagUntilSeconds = pointer(seconds(spells.From)), pointer(seconds(spells.Until))
	}
}

// downsample makes up to so many points of samples, each the worst of several, and one
// of the last sample alone: in the end everything is done.
func downsample(samples []metrics.LagSample, highest int) (list []SeriesPoint) {
	if n := len(samples); n > highest && highest > 1 {
		return append(mergeSamples(samples[:n-1], highest-1), mergeSamples(samples[n-1:], 1)...)
	}
	return mergeSamples(samples, highest)
}

func mergeSamples(samples []metrics.LagSample, highest int) (list []SeriesPoint) {
	each := max(1, (len(samples)+highest-1)/max(highest, 1))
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

// maxWorstKeys is how many keys a result lists whose order suffers.
const maxWorstKeys = 5

// setOrdering fills in what becomes of the order.
func (c *trial) setOrdering(r *Result) {
	o := c.order
	r.ReorderedShare, r.ReorderedRecords, r.KeysReordered = o.ReorderedShare(), o.Reordered(), o.EntitiesReordered()
	r.ExtentMax, r.LateMaxSeconds, r.FreeRunMax = o.ExtentMax(), seconds(o.LateTimeMax()), o.FreeRunMax()
	r.ResequencerMax, r.HeldShare = o.ResequencerMax(), o.HeldShare()
	r.ResequencerMeanSeconds, r.ResequencerMaxSeconds = seconds(o.DelayMean()), seconds(o.DelayMax())
	if c.resequencing != nil {
		setResequencer(r, c.resequencing)
	}
	f := o.Fanout()
	r.Keys, r.FanOutMax, r.FanOutMean, r.OrderedKeyShare, r.OrderedRecordShare = f.Entities, f.Max, f.MeanOfAll(), f.OrderedShare(), f.OrderedRecordShare()
	r.WorstKeys = []ReorderedKey{}
	for _, w := range o.Worst(maxWorstKeys) {
		r.WorstKeys = append(r.WorstKeys, ReorderedKey{
			KeyText: c.entityName(w.Entity), Records: w.Records, Reordered: w.Reordered,
			ExtentMax: w.ExtentMax, ResequencerMax: w.ResequencerMax, FanOut: o.FanoutOf(w.Entity),
		})
	}
}

// entityName returns the name of a key or another entity.
func (c *trial) entityName(i int) partition.KeyText {
	if c.stream.Entities() > 0 {
		return partition.TextOf(c.stream.EntityName(i))
	}
	return c.stream.keys.Text(i, c.scenario.Encoding)
}

// setWarnings adds doubts that travel with the figures.
func (c *trial) setWarnings(r *Result) {
	r.Warnings = []string{}
	add := func(format string, values ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, values...)) }
	selected := "member"
	if c.scenario.Consumers.Threads == "per-partition" {
		selected = "partition"
	}
	peak := slices.MaxFunc(c.sim.Servers(), func(a, b sim.ServerLoad) int {
		return cmp.Compare(a.Peak.LowerBound, b.Peak.LowerBound)
	}).Peak
	if r.LoadMax > 1 {
		slow := ""
		if _, capacity := c.busiest(); capacity < 1 {
			slow = fmt.Sprintf(", in which it does %s of what one at normal speed does that is there all along", metrics.Percent(capacity))
		}
		add("the busiest %s is given more work than it can do in the run%s: the longer the traffic lasts, the larger are lag and latencies", selected, slow)
	} else if peak.LowerBound > 1 {
		add("a %s is overloaded for part of the run: its utilisation is %s from %v to %v",
			selected, metrics.Percent(peak.Utilisation), units.Duration(peak.From), units.Duration(peak.To))
	}
	r.Warnings = append(r.Warnings, c.noEffectWarnings(r)...)
	if f, is := c.spec.Value.(forgetful); is && len(c.phases) > 1 {
		add("%s", f.forgets())
	}
	if c.scenario.Consumers.Threads == "per-partition" && slices.ContainsFunc(c.scenario.Changes, func(c TopicChange) bool { return c.Members > 0 }) {
		add("each partition has a thread of its own, so that the number of members changes nothing")
	}
	if r.Records == 0 {
		add("no records came")
	}
}

// FullLabel names the row.
func (r Variant) FullLabel() string {
	named := slices.Clone(r.distinguishing)
	for _, s := range r.parameterSweep {
		named = append(named, s.Path)
	}
	label := r.Label(named...)
	if r.ordinal > 0 {
		label += fmt.Sprintf(" #%d", r.ordinal)
	}
	if r.Migration != "" {
		label += " " + string(r.Migration)
	}
	for _, s := range r.scenarioSweep {
		label += " " + shortPath(s.Path) + "=" + s.Value
	}
	return label
}

// shortPath returns the last two names of a path.
func shortPath(path string) string {
	names := strings.Split(path, ".")
	return strings.Join(names[max(0, len(names)-2):], ".")
}

func (r Variant) Settings() []Setting {
	return append(append([]Setting(nil), r.scenarioSweep...), r.parameterSweep...)
}
