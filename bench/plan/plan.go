// Package plan compares the remedies for a topic whose consumers must keep up, and recommends one.
//
// The usual formula divides the topic's rate by the throughput of one consumer. That assumes even load. But all records
// of a key go to one partition, and a partition is read by one consumer, so the busiest consumer decides whether a
// group keeps up. The planner therefore works with the rate of every key, in the worst time windows.
//
// Start with [Advise]. The first of its plans is the recommendation, and can be used if it is feasible. It is not if no
// plan meets the [Demand], or if the traffic has a blocker. Advice.Routing configures producers, and [Advice.Apply]
// tests the plan against later traffic. [Review] adds the evidence for a design review. To plan again from a plan that
// is deployed, start from [Advice.Deployed].
//
// # How it works
//
//  1. The planner estimates the rate of every key in the worst time windows (sample.go, estimate.go).
//  2. It lists the candidates of each [Choice]: a partition count, a group and a routing (candidates.go, overflow.go,
//     tenants.go). Each has an allocation, from which the load of every consumer follows (allocation.go, load.go).
//  3. It removes the candidates that break a constraint, and finds the cheapest of the others (rank.go). The cost adds
//     up what a candidate takes to run, the effort to get there, and what may go wrong (cost.go). Its risk comes from
//     trials, in which the hot keys have other names (trials.go). A new topic gets its count first, and the cost selects
//     only its group (count.go). Invented keys get the names that have the median load (names.go), also under a
//     partitioner that is not uniform (uniform.go). A throughput that was only measured limits the count (measured.go).
//  4. It simulates the cheapest candidate of each choice with the Kafka model of package bench (simulate.go, poll.go),
//     and recommends the cheapest feasible plan (remedy.go).
//  5. It describes the result (proposal.go, findings.go, whatif.go, margin.go, switch.go, rollout.go), and
//     tests on the second
//     half of a trace what the first half would have given (backtest.go). None of this changes the ranking.
//
// The other files ask further questions of the same estimate: what a review shows (evidence.go, ordering.go,
// timeline.go, surge.go), what happens to a saved plan (apply.go, base.go), and which traffic compares strategies on a
// given topic (compare.go).
//
// The weights and thresholds of the ranking are in the variable weights, in cost.go, with their reasons. README.md
// shows how well the advice holds on real and on generated traffic.
package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A source is the traffic and topic to plan for. It is a copy, so that the planner can replace the caller's fields.
type source struct {
	traffic.Traffic
	partition.Topic
	layoutToday allocation        // where today's producers send the keys
	gaps        []finding.Finding // set if the times were dropped, because too many records have none
}

// newSource draws the keys of synthetic traffic, and drops the times if they would give false peaks. It returns the
// reason for that, or an empty string.
func newSource(t *traffic.Traffic, topic partition.Topic, peak time.Duration) (s source, unusable string, err error) {
	topic = topic.WithDefaults()
	if err := topic.Client.Allows(1); err != nil {
		return s, "", finding.Invalid("Topic.Client", "", "%v", err)
	}
	detail := traffic.HeavyKeys
	if topic.Client.IsFunc() { // One key can stand for its neighbours only under a uniform hash.
		detail = traffic.EveryKey
	}
	if t, err = t.Counted(topic, peak, detail); err != nil {
		return s, "", finding.Within("Traffic", err)
	}
	s = source{Traffic: *t, Topic: topic}
	// A peak from only some of the records is too low, and would give too small a plan. So the times are used only if
	// nearly all records have one. Otherwise they are dropped, and the user must state the rate.
	total, _ := s.Keys.Total()
	untimed := total
	for _, row := range s.Trace {
		untimed -= row.Records
	}
	if s.Trace == nil && s.Timeline != nil {
		for _, records := range s.Timeline.Records {
			untimed -= records
		}
	}
	endedEarly := func(f finding.Finding) bool { return f.Code == finding.PartialScan && f.Count == 0 }
	switch {
	case slices.ContainsFunc(s.Findings, endedEarly): // Its last windows have only some partitions.
		unusable = "a partial scan has no peak rate"
	case finding.Has(s.Findings, finding.SampledRecords):
		unusable = "a sampled scan has no peak rate"
	case untimed > total/negligibleOneIn && untimed < total:
		unusable = fmt.Sprintf("%d of %d records have no time", untimed, total)
		f := finding.Finding{Code: finding.HiddenBursts, Count: untimed, Total: total}
		// The average would hide a burst that the other records are known to have.
		known := newSample(s, &Demand{WindowSeconds: peak.Seconds()})
		if len(known.bursts(known.totals())) > 0 {
			f.Severity = finding.Blocker
		}
		s.gaps = []finding.Finding{f}
		s.Findings = append(slices.Clone(s.Findings), f)
	default:
		return s, "", nil
	}
	s.Trace = nil
	s.Timeline = nil
	return s, unusable, nil
}

// negligibleOneIn is the number of records of which one may be an exception, such as a record without a time or with a
// stray one. Real exports often have a few, and 1% of the load is small beside the margin below the limit. A higher
// value would reject more inputs for faults that hardly change the plan.
const negligibleOneIn = 100

// recordedInTime reports whether the traffic has real times. Generated traffic can also change over time, but its
// second half is no evidence about its first, and its times are not dates.
func (p *planner) recordedInTime() bool { return p.timed() && p.source.Origin == nil }

// ErrNoKeys means that all records of the traffic have a null key. Demand.AssumeEvenLoad plans without any traffic.
var ErrNoKeys = errors.New("no record has a key")

// needsRate returns the error for traffic whose peak rate is unknown.
func needsRate(problem string, args ...any) error {
	return finding.Invalid("Demand.Rate", "give the peak rate", problem, args...)
}

// Advise returns the cheapest plan of each [Choice] that applies. A plan that cannot be recommended has an [Obstacle].
//
// The traffic needs Keys or Users, and its Trace or Timeline reveals bursts. Nil traffic is an error, unless
// Demand.AssumeEvenLoad is set. The topic has today's client, key encoding and partition count, which is 0 for a new
// topic. A nil client means the Java client.
//
// Hot keys, tenants and the other fields of a simulation apply as in [traffic.Traffic.Counted], and the peak of the
// result is the default rate in records. Invalid parameters yield a [*finding.FieldError].
//
// The client can come from [partition.FromFunc], and its failure on any count that the planner tries is a
// [*partition.Fault]. Synthetic keys load the partitions as in the median of many sets of names, as in [bench.Run].
func Advise(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (*Advice, error) {
	return advise(ctx, t, topic, d, false)
}

// Review is like [Advise], and also sets Advice.Evidence. That takes about ten more simulations.
func Review(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (*Advice, error) {
	return advise(ctx, t, topic, d, true)
}

// advise is the common part of [Advise] and [Review]. It marks an advice that assumes even load, because real keys can
// only be less even.
func advise(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand, review bool) (_ *Advice, err error) {
	defer partition.Recover(&err)
	if ctx == nil {
		return nil, finding.Invalid("ctx", "", "is missing")
	}
	assumed := t == nil && d.AssumeEvenLoad
	if assumed {
		if d.Rate == 0 {
			return nil, needsRate("there is no input with timestamps")
		}
		t = assumedTraffic()
	}

	p, err := newPlanner(t, topic, d)
	if err != nil {
		return nil, err
	}
	a, err := p.advise(ctx, review)
	if err != nil {
		return nil, err
	}
	a.AssumedKeys = assumed
	return a, nil
}

// assumedTraffic stands in for a missing input. A million equally busy keys are practically even load.
func assumedTraffic() *traffic.Traffic {
	users := &traffic.Traffic{Users: traffic.Population{Count: 1e6}}
	// The names stay raw, because the topic's encoding may accept only numbers. Nothing else could fail.
	t, _ := users.Counted(partition.Topic{}, 0, traffic.HeavyKeys)
	return t
}

func (p *planner) advise(ctx context.Context, review bool) (*Advice, error) {
	// A router for hot keys needs at least one key to list. Without any, the selected remedy would have no row.
	if c := p.demand.Choice; c.treatsHotKeys() && len(p.top) == 0 {
		return nil, finding.Invalid("Demand.Choice", "remove it",
			"%s has no effect, because the client hashes no frequent key", c)
	}
	// No simulation may go on reading the caller's traffic after an error.
	ctx, cancel := context.WithCancel(ctx)
	defer p.background.running.Wait()
	defer cancel()

	requested := *p.demand // The advice keeps the user's maximum, so that a stated throughput lifts the limit again.
	if requested.LimitsCount() {
		p.demand.MaxPartitions = p.justifiedCount(ctx)
	}
	p.prepareBacktest()
	if err := p.findIdleLatency(ctx); err != nil {
		return nil, err
	}
	remedies, err := p.remedies(ctx, review)
	if err != nil {
		return nil, err
	}
	best := p.recommend(remedies)
	var ordering *Ordering
	if review { // Its simulations run while the advice is calculated.
		if ordering, err = p.startOrdering(ctx, proposed(best, remedies), remedies); err != nil {
			return nil, err
		}
	}
	for _, r := range remedies {
		if r == best || review && r.simulated != nil { // Each back-test is another ranking, and only a review compares them.
			r.backtest = p.backtest(ctx, r)
		}
	}
	a, err := p.advice(ctx, requested, best, remedies)
	if err != nil || !review || finding.Blocked(a.Findings) {
		return a, err
	}
	if a.Evidence, err = p.evidence(ctx, a, best, remedies); err != nil {
		return nil, err
	}
	a.Evidence.Ordering = ordering
	return a, ordering.wait()
}

// A planner holds the estimated rate of every key, for several questions about the same traffic.
// It is not safe for concurrent use.
type planner struct {
	ranker
	source        source
	before, after *planner // for the halves of a trace; nil without usable times

	background    *background
	simulated     map[string]*simulation   // by allocation and seed
	constant      map[int]*traffic.Traffic // the key shares and the rate of each simulated window, by its end
	now           *ranker                  // caches beforeGrowth
	waiting       keyload.Waiting          // at the worst moment of a replay today; nil until it is needed
	unchangedCost *keyload.Cost            // of a switch from today to today
	idleP99       float64                  // see Need.IdleP99Seconds
}

// newPlanner returns a planner for traffic that is not nil. It takes the rate and the record size from the traffic where
// possible. Invalid parameters yield a [*finding.FieldError].
func newPlanner(t *traffic.Traffic, topic partition.Topic, d Demand) (_ *planner, err error) {
	defer partition.Recover(&err)
	// The demand is completed in two stages. What does not depend on the traffic is checked first, so that a typing
	// error is reported before the passes over a large input.
	d.Partitions = cmp.Or(d.Partitions, topic.Partitions)
	d.setDefaults()
	if err := d.useLibrary(topic.WithDefaults().Client); err != nil {
		return nil, err
	}
	if err := d.check(); err != nil {
		return nil, err
	}
	source, unusable, err := newSource(t, topic, time.Duration(d.WindowSeconds*1e9))
	if err != nil {
		return nil, err
	}
	if d.Rate == 0 && source.Rate != 0 {
		d.Rate = source.Rate
		if d.By == placement.Bytes {
			d.Rate *= source.MeanSize()
		}
		if d.Rate == 0 {
			return nil, needsRate("the rate of the traffic is in records, but the demand is in bytes")
		}
	}
	if unusable != "" && d.Rate == 0 {
		return nil, needsRate("%s", unusable)
	}
	source.Findings = source.FindingsOn(source.Topic)
	if source.Keys, err = withRecordCounts(source, d.RecordBytes); err != nil {
		return nil, err
	}
	records, size := source.Keys.Total()
	switch client := source.Client; {
	case client.System != "Kafka":
		return nil, finding.Invalid("Topic.Client", "use a Kafka client", "%s is for %s", client.Name, client.System)
	case d.Choice == PerTenant && !source.Keys.HasTenants():
		return nil, finding.Invalid("Traffic.Tenants", "set it, or give Traffic.Keys tenants", "the keys have no tenants")
	case records == 0:
		return nil, errors.New("the input has no records")
	case source.Keys.Len() == 1 && source.Keys.HasNull() && d.Choice != NoKey && d.deployedRemedy() != NoKey:
		return nil, ErrNoKeys
	case size > 0:
		d.RecordBytes = float64(size) / float64(records)
	}
	if source.layoutToday, err = layoutToday(&d, source); err != nil {
		return nil, err
	}
	s := newSample(source, &d)
	window := d.window()
	// Without a stated rate, the size of the plan rests on the peak of the times. Each of these cases would give a
	// false peak, and with it a plan that looks as sound as any other. So the planner asks for the rate instead.
	switch {
	case s.measured && finding.Has(source.Findings, finding.RelativeWeights):
		return nil, needsRate("the input has only the proportions of its keys")
	case s.measured && !s.timed():
		return nil, needsRate("the input has no timestamps, or only one")
	case s.measured && s.covered() < int64(time.Second):
		return nil, needsRate("the input covers only %v", units.Duration(s.covered()))
	case s.measured && s.hasOutliers():
		return nil, needsRate("a few timestamps are far from the others, so the input has only totals per %v",
			units.Duration(s.bucket))
	case s.measured && s.coarseness(window) > 0:
		return nil, needsRate("the input has only totals per %v, which hide the peak of %v",
			units.Duration(s.coarseness(window)), units.Duration(window))
	case s.measured && s.by != d.By:
		return nil, needsRate("the input has no sizes, so its rate in bytes is unknown")
	case s.peak() == 0:
		return nil, finding.Invalid("Traffic.Trace", "remove it and Traffic.Timeline", "the rows with a time have no load")
	case s.measured:
		d.Rate = s.peak() / float64(s.width) * 1e9
	}
	d.shortenHorizon()
	if err := d.checkRates(); err != nil {
		return nil, err
	}
	// The search places the keys on many partition counts, so each key is hashed only once, here.
	digests := partition.NewDigests(source.Keys, source.Client.ForEncoding(source.Encoding))
	return plannerFor(source, s, digests, d), nil
}

// withRecordCounts derives the counts of a list that has only the total bytes of each key.
func withRecordCounts(s source, recordBytes float64) (*partition.KeyTable, error) {
	// A list such as "key,bytes" is read as one record for each key. A key of 5 GB would then be one huge record, and
	// the estimate would take its load for pure chance. Without a mean size, a row is still accepted if Kafka could
	// hold it as one record.
	const maxRecordBytes = 1 << 20 // about the default of message.max.bytes
	if records, size := s.Keys.Total(); s.Trace != nil || s.Timeline != nil || size == 0 ||
		records != int64(s.Keys.Len()) {
		return s.Keys, nil
	}
	counts := make([]int64, s.Keys.Len())
	for key := range counts {
		size := float64(s.Keys.Bytes(key))
		if recordBytes == 0 && size > maxRecordBytes {
			return nil, finding.Invalid("Demand.RecordBytes", "give the mean size", "a row has %s but no record count",
				units.FormatBytes(size))
		}
		counts[key] = int64(max(1, math.Round(size/cmp.Or(recordBytes, maxRecordBytes))))
	}
	return s.Keys.WithRecords(counts)
}

// plannerFor returns a planner for a sample, which it scales so that its busiest window has the rate to plan for. The
// demand must be complete and valid.
func plannerFor(source source, s sample, digests *partition.Digests, d Demand) *planner {
	t := newEstimate(s, digests, d.designRate()/s.peak(), d.partitionLimit())
	t.overflow = overflowReplay{keys: source.Keys, client: source.Client.ForEncoding(source.Encoding)}
	// Consumers may be limited in records while partitions are limited in bytes. A key with few but large records then
	// matters only for the write limit, which takes a second estimate to see. That estimate is left out if the whole
	// topic would fit into one partition even with records of largerRecords times the mean size. A higher factor only
	// costs time, and a lower one could miss a peak of large records.
	const largerRecords = 2
	if _, size := source.Keys.Total(); size > 0 && s.by == placement.Records && d.limitsBytes() &&
		largerRecords*d.designRate() > d.writeLimit() {
		s.by = placement.Bytes
		s.measured = false
		t.inBytes = newEstimate(s, digests, t.scale/d.RecordBytes, d.writeLimit())
	}
	r := newRanker(t, &d)
	r.keyTable = source.Keys
	r.layoutToday = source.layoutToday
	return &planner{
		ranker: r, source: source, background: &background{slots: make(chan struct{}, concurrentRuns)},
		simulated: map[string]*simulation{}, constant: map[int]*traffic.Traffic{},
	}
}
