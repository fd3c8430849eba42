// Package plan compares the remedies for a topic whose consumers must keep up, and recommends one.
//
// Start with [Advise]. The first of its plans is the recommendation, and can be used if it is feasible. It is not if
// no plan meets the [Demand], or if the traffic has a blocker. Advice.Routing configures producers, and
// [Advice.Apply] tests the plan against later traffic. [Review] adds the evidence for a design review.
//
// The planner works in five steps:
//
//  1. It estimates the rate of every key in the worst time windows (sample.go, estimate.go).
//  2. It lists the candidates of each [Choice]: a partition count, a group and a routing (candidates.go).
//  3. It removes those that break a constraint, and finds the cheapest of the others (rank.go). The cost adds up what
//     a candidate takes to run, the effort to get there, and what may go wrong (cost.go). Its risk comes from trials,
//     in which the hot keys have other names (trials.go).
//  4. It simulates the cheapest candidate of each choice with the Kafka model of package bench (simulate.go), and
//     repeats the ranking on the first half of a trace to test the result on the second (backtest.go).
//  5. It recommends the cheapest feasible plan (remedy.go).
//
// To plan again from a plan that is deployed, start from [Advice.Deployed] (base.go).
//
// Every weight and threshold is in the variable weights, in cost.go, with its reason.
//
// README.md shows how well the advice holds on real and on generated traffic.
package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A source is the traffic and topic to plan for.
type source struct {
	traffic.Traffic
	partition.Topic
	layoutToday allocation
}

// newSource draws the keys of synthetic traffic, and drops the times if they would give false peaks. It returns the
// reason for that, or an empty string.
func newSource(t *traffic.Traffic, topic partition.Topic) (s source, unusable string, err error) {
	if err := checkTraffic(t); err != nil {
		return s, "", err
	}
	s = source{Traffic: *t, Topic: topic}
	if s.Client == nil {
		s.Client, _ = partition.Lookup("java")
	}
	if s.Keys == nil {
		space := traffic.KeySpace{
			Distribution: t.Users.Shape(), KeyCount: t.Users.Count, Records: traffic.DefaultRecords,
		}
		drawn, err := space.Traffic(searchSeed, traffic.HeavyKeys)
		if err != nil {
			return s, "", err
		}
		s.Keys, s.Origin = drawn.Keys, drawn.Origin
		return s, "", nil
	}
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
	switch {
	case finding.Has(s.Findings, finding.PartialScan): // Its last windows have only some partitions.
		unusable = "a partial scan has no peak rate"
	case finding.Has(s.Findings, finding.SampledRecords):
		unusable = "a sampled scan has no peak rate"
	case untimed > total/100 && untimed < total:
		unusable = fmt.Sprintf("%d of %d records have no time", untimed, total)
		f := finding.Finding{Code: finding.UntimedRecords, Count: untimed, Total: total}
		s.Findings = append(slices.Clone(s.Findings), f)
	default:
		return s, "", nil
	}
	s.Trace = nil
	s.Timeline = nil
	return s, unusable, nil
}

// checkTraffic rejects the fields that would change the load in a simulation, but not in a plan.
func checkTraffic(t *traffic.Traffic) error {
	switch {
	case t.Speed != 0 && t.Speed != 1:
		return finding.Invalid("speed", "remove it, and set Demand.Rate to the peak rate", "only a replay applies this field")
	case t.Arrivals != nil && t.Arrivals != traffic.Arrivals(traffic.Poisson{}):
		return finding.Invalid("arrivals", "remove it, and set Demand.Rate to the peak rate",
			"only a simulation applies this field")
	}
	return t.CheckUnshaped()
}

// recordedInTime reports whether the traffic has real times. Generated traffic can also change over time, but its
// second half is no evidence about its first, and its times are not dates.
func (p *Planner) recordedInTime() bool { return p.timed() && p.source.Origin == nil }

// needsRate returns the error for traffic whose peak rate is unknown.
func needsRate(problem string, args ...any) error {
	return finding.Invalid("rate", "give the peak rate", problem, args...)
}

// Advise returns the cheapest plan of each [Choice] that applies. A plan that cannot be recommended has an [Obstacle].
//
// The traffic needs Keys or Users, and its Trace or Timeline reveals bursts. If it is nil, the planner assumes a
// million equally busy keys. The topic has today's client, key encoding and partition count, which is 0 for a new
// topic. A nil client means the Java client.
//
// Invalid parameters yield a [*finding.FieldError]. So do the fields of the traffic that only a simulation applies:
// Speed, Arrivals, and those of [traffic.Traffic.CheckUnshaped]. Convert such traffic with
// [traffic.Traffic.Expected]. Traffic.Rate is the default rate in records.
func Advise(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (*Advice, error) {
	return advise(ctx, t, topic, d, false)
}

// Review is like [Advise], and also sets Advice.Evidence. That takes about ten more simulations.
func Review(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (*Advice, error) {
	return advise(ctx, t, topic, d, true)
}

func advise(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand, review bool) (*Advice, error) {
	assumed := t == nil
	if assumed {
		if d.Rate == 0 {
			return nil, needsRate("there is no input with timestamps")
		}
		t = assumedTraffic()
	}
	p, err := New(t, topic, d)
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
	return &traffic.Traffic{Users: traffic.Population{Count: 1e6}}
}

func (p *Planner) advise(ctx context.Context, review bool) (*Advice, error) {
	if c := p.demand.Choice; c.treatsHotKeys() && len(p.top) == 0 {
		return nil, finding.Invalid("choice", "remove it", "%s has no effect, because the client hashes no frequent key", c)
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
	for _, r := range remedies {
		if r == best || review && r.simulated != nil { // Each back-test is another ranking, and only a review compares them.
			r.backtest = p.backtest(ctx, r)
		}
	}
	a, err := p.advice(ctx, best, remedies)
	if err == nil && review && !finding.Blocked(a.Findings) {
		a.Evidence, err = p.evidence(ctx, a, best, remedies)
	}
	return a, err
}

// A Planner holds the estimated rate of every key, for several questions about the same traffic.
// It is not safe for concurrent use.
type Planner struct {
	ranker
	source        source
	before, after *Planner // for the halves of a trace; nil without usable times

	simulated map[string]*bench.Result     // by allocation and seed
	constant  map[*window]*traffic.Traffic // the key shares and the rate of each window that was simulated
	idleP99   float64                      // see Need.IdleP99Seconds
}

// New returns a planner for traffic that is not nil. It takes the rate and the record size from the traffic where
// possible. Invalid parameters yield a [*finding.FieldError].
func New(t *traffic.Traffic, topic partition.Topic, d Demand) (*Planner, error) {
	d.Partitions = cmp.Or(d.Partitions, topic.Partitions)
	if d.Rate == 0 && t.Rate != 0 {
		if d.Rate = t.Rate; d.By == placement.Bytes {
			d.Rate *= t.MeanSize()
		}
		if d.Rate == 0 {
			return nil, needsRate("the rate of the traffic is in records, but the demand is in bytes")
		}
	}
	d.setDefaults()
	if err := d.useLibrary(topic.Client); err != nil {
		return nil, err
	}
	if err := d.check(); err != nil {
		return nil, err
	}
	source, unusable, err := newSource(t, topic)
	if err != nil {
		return nil, err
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
		return nil, finding.Invalid("client", "use a Kafka client", "%s is for %s", client.Name, client.System)
	case d.Choice == PerTenant && !source.Keys.HasTenants():
		return nil, finding.Invalid("perTenant", "name the field that is the tenant", "the keys have no tenants")
	case records == 0:
		return nil, errors.New("the input has no records")
	case source.Keys.Len() == 1 && source.Keys.HasNull() && d.Choice != NoKey && d.deployedRemedy() != NoKey:
		return nil, errors.New("no record has a key; to plan for even load, give only the rates")
	case size > 0:
		d.RecordBytes = float64(size) / float64(records)
	}
	if source.layoutToday, err = layoutToday(&d, source); err != nil {
		return nil, err
	}
	s := newSample(source, &d)
	window := d.window()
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
		return nil, finding.Invalid("times", "ignore the times", "the rows with a time have no load")
	case s.measured:
		d.Rate = s.peak() / float64(s.width) * 1e9
	}
	d.shortenHorizon()
	if err := d.checkRates(); err != nil {
		return nil, err
	}
	digests := partition.NewDigests(source.Keys, source.Client.ForEncoding(source.Encoding))
	return plannerFor(source, s, digests, d), nil
}

// withRecordCounts derives the counts of a list that has only the total bytes of each key.
func withRecordCounts(s source, recordBytes float64) (*partition.KeyTable, error) {
	const maxRecordBytes = 1 << 20 // about the default of message.max.bytes
	if records, size := s.Keys.Total(); s.Trace != nil || s.Timeline != nil || size == 0 ||
		records != int64(s.Keys.Len()) {
		return s.Keys, nil
	}
	counts := make([]int64, s.Keys.Len())
	for key := range counts {
		size := float64(s.Keys.Bytes(key))
		if recordBytes == 0 && size > maxRecordBytes {
			return nil, finding.Invalid("recordBytes", "give the mean size", "a row has %s but no record count",
				units.FormatBytes(size))
		}
		counts[key] = int64(max(1, math.Round(size/cmp.Or(recordBytes, maxRecordBytes))))
	}
	return s.Keys.WithRecords(counts)
}

func plannerFor(source source, s sample, digests *partition.Digests, d Demand) *Planner {
	t := newEstimate(s, digests, d.designRate()/s.peak(), d.partitionLimit())
	t.overflow = overflowReplay{keys: source.Keys, client: source.Client.ForEncoding(source.Encoding)}
	if _, size := source.Keys.Total(); size > 0 && s.by == placement.Records && d.limitsBytes() &&
		2*d.designRate() > d.writeLimit() {
		s.by = placement.Bytes
		s.measured = false
		t.inBytes = newEstimate(s, digests, t.scale/d.RecordBytes, d.writeLimit())
	}
	r := newRanker(t, &d)
	r.layoutToday = source.layoutToday
	return &Planner{
		ranker: r, source: source,
		simulated: map[string]*bench.Result{}, constant: map[*window]*traffic.Traffic{},
	}
}
