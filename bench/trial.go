package bench

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
	"github.com/keyspread/keyspread/salting/resequence"
)

// A sharedStream is the workload for all trials in one pass. Its keys are encoded.
type sharedStream struct {
	*workload.Stream
	keys  *partition.KeyTable
	rates *workload.Rates
	watch *metrics.KeyWatch

	tenants *strategy.TenantInfo // nil if the workload has no tenants
	noisy   []int32              // tenants that get a baseline trial
	listed  []int32              // tenants whose load is reported per partition
}

// A trial simulates one strategy variant at one partition count.
type trial struct {
	scenario   *scenario.Scenario
	spec       trialSpec
	stream     *sharedStream
	baselines  []*trial // the same trial with one noisy tenant removed from each
	hotKeys    *int
	detection  *detectionScore          // nil unless producers detect hot keys
	lagPoller  *lagPoller               // nil unless the router uses lag
	quotaStats *quotaStats              // nil without a quota
	quota      *producerQuota           // nil without a producer-side quota
	unfinished []int64                  // per tenant, records sent after warm-up and still throttled at the end
	fair       bool                     // consumers use fair queuing
	weight     func(tenant int32) int64 // fair-queuing weights; nil if equal

	phases   []phase
	phase    int   // index into phases
	phaseEnd int64 // start time of the next phase

	sim          *sim.Sim
	latency      *metrics.Latency
	loads        *metrics.Loads
	lag          *metrics.Lag
	order        *metrics.Order
	resequencing *metrics.Resequencing // nil without a resequencer
	migrations   []*metrics.Changeover // one per change in the scenario
	tenants      *metrics.Tenants      // nil if the workload has no tenants
	createdAt    []int64               // creation time of each slot (a partition of any topic)
	slots        []int32
	filtered     partition.Batch // scratch batch for send

	rerouted    bool // a record was placed differently than the client would
	clientSlots []int32

	keyLoads *metrics.KeyLoads
	service  sim.Service
}

// A phase is a period with a constant partition count.
type phase struct {
	from         int64
	partitions   int
	router       partition.Router
	clientRouter partition.Router // see compareWithClient
	records      int64
	bytes        int64
}

// windowsPerRun is the number of time windows for load metrics.
const windowsPerRun = 100

// newTrial connects a strategy's routers and quotas to a simulator and its collectors.
func newTrial(s *scenario.Scenario, job trialSpec, of *sharedStream, seed uint64) (*trial, error) {
	c := &trial{scenario: s, spec: job, stream: of}
	invalid := func(err error) error {
		return fmt.Errorf("strategy %s with %d partitions: %w", job.FullLabel(), job.partitions, err)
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
	info := strategy.StreamInfo{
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
	if job.excluded == noTenant {
		for _, tenant := range of.noisy {
			baseline, err := newTrial(s, trialSpec{job.Variant, job.partitions, tenant}, of, seed)
			if err != nil {
				return nil, err
			}
			c.baselines = append(c.baselines, baseline)
		}
	}
	return c, nil
}

// newCollectors creates the metric collectors. A baseline trial needs only tenant latencies.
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
		if router := c.phases[0].router; len(c.phases) == 1 { // After a resize, any key can be reordered.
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
		limits := resequence.Limits{Records: r.Records, Wait: time.Duration(r.Wait)}
		if c.resequencing, err = metrics.NewResequencing(entities, splits, limits); err != nil {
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

// enterPhase switches routers and transfers their state.
func (c *trial) enterPhase(phase int) {
	if phase > 0 {
		partition.TransferState(c.phases[c.phase].router, c.phases[phase].router)
		if plain := c.phases[phase].clientRouter; plain != nil {
			partition.TransferState(c.phases[c.phase].clientRouter, plain)
		}
	}
	c.phase, c.phaseEnd = phase, math.MaxInt64
	if phase+1 < len(c.phases) {
		c.phaseEnd = c.phases[phase+1].from
	}
}

// push passes records through the producer quota, if any, and routes them.
func (c *trial) push(b *partition.Batch) {
	if c.quota != nil {
		c.quota.pass(b, c.route)
		return
	}
	c.route(b)
}

// route assigns partitions and passes the records to the simulator. It splits the batch at phase
// boundaries and lag samples.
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

// result processes the remaining backlog and gathers the metrics.
func (c *trial) result() (*Result, error) {
	for _, each := range append(slices.Clip(c.baselines), c) {
		if each.quota != nil {
			each.quota.close(each.route)
		}
		if err := each.sim.Finish(); err != nil {
			return nil, fmt.Errorf("strategy %s with %d partitions: %w", c.spec.FullLabel(), c.spec.partitions, err)
		}
	}
	r := &Result{
		Strategy: c.spec.Name, Label: c.spec.FullLabel(), Parameters: c.spec.Parameters(), Basis: "modelled", Partitions: c.spec.partitions, Runs: 1,
		Migration: c.spec.Migration, Sweep: c.spec.Settings(), HotKeys: c.hotKeys, variant: c.spec.Variant,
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
		c.setFairness(r)
	}
	c.setWarnings(r)
	c.markIncompleteLatencies(r)
	return r, nil
}

// A lagPoller periodically reports consumer lag to a router.
type lagPoller struct {
	feed         *sim.LagFeed
	every, delay int64
	next         int64 // time of the next report
	lag          []int64
}

// newLagPoller returns nil if the router does not use lag.
func newLagPoller(phases []phase, since []int64) *lagPoller {
	o, ok := phases[0].router.(partition.LagObserver)
	if !ok {
		return nil
	}
	l := &lagPoller{feed: sim.NewLagFeed(len(since)), lag: make([]int64, len(since))}
	l.every, l.delay = o.LagTiming()
	l.next = l.every
	return l
}

// poll delivers the latest report that is due. All earlier records must already be in the
// simulator.
func (l *lagPoller) poll(now int64, s *sim.Sim, r partition.Router) {
	at := now - now%l.every
	l.next = at + l.every
	s.Advance(at)
	l.feed.At(at-l.delay, l.lag)
	r.(partition.LagObserver).ObserveLag(at, l.lag)
}

// send pushes a batch without the excluded tenant's records. Other records keep their IDs, so
// their random processing times match the main trial.
func (c *trial) send(b *partition.Batch) {
	if c.spec.excluded == noTenant {
		c.push(b)
		return
	}
	for from, n := 0, b.Len(); from < n; from++ {
		to := from
		for to < n && b.Tenant[to] != c.spec.excluded {
			to++
		}
		if to > from {
			c.filtered = b.Part(from, to)
			c.push(&c.filtered)
		}
		from = to
	}
}

// mayReorder reports whether a key spans several partitions or several tenants' fair queues.
func (c *trial) mayReorder(router partition.Router, key int) bool {
	if c.fair && c.stream.tenants != nil {
		if _, one := c.stream.tenants.Owner(key); !one {
			return true
		}
	}
	return partition.SplitsKey(router, key)
}

// compareWithClient also routes the batch with the client's partitioner, to detect strategies that
// have no effect. It stops after the first difference.
func (c *trial) compareWithClient(b *partition.Batch, slots []int32) {
	plain := c.phases[c.phase].clientRouter
	if plain == nil {
		return
	}
	c.clientSlots = slices.Grow(c.clientSlots[:0], len(slots))[:len(slots)]
	plain.Route(b, c.clientSlots)
	if !slices.Equal(slots, c.clientSlots) {
		c.rerouted = true
		for i := range c.phases {
			c.phases[i].clientRouter = nil
		}
	}
}

func (c *trial) isKeyHash() bool {
	_, is := c.spec.Value.(*strategy.KeyHash)
	return is
}
