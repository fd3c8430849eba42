// Package breaking finds what would have to happen for a setup to fail. It changes one thing at a time, and searches for the
// value at which a load reaches its target or its capacity.
//
// The package has no model of the load. Describe the setup as a [Subject], whose function gives the load after any [Change], and
// call [Subject.Limits]. The planner answers from its arithmetic, and an experiment from its runs.
package breaking

import (
	"cmp"
	"math"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// A Subject is a topic with one consumer group. Its rates are in records/s, or in bytes/s with Bytes.
type Subject struct {
	Rate  float64 // of the topic at its peak
	Bytes bool

	Consumers, Threads int
	ThreadRate         float64
	PerThread          bool // the user knows the time for a record, and not the throughput of a consumer
	FixedGroup         bool // the number of consumers cannot be changed
	// Erratic says that a smaller group can be less busy, as when real keys meet a fixed assignment. Every size is then tried.
	Erratic bool

	Target      float64 // of the consumers
	WriteTarget float64 // of the partitions; 0 if their writes have no limit
	StatesLimit bool    // the user has given that limit, and so wants to see it however far away it is
	Open        bool    // the assignor does not guarantee which partitions share a consumer

	Key, Tenant      Sender  // the largest; each is zero if its growth does not apply
	RetentionSeconds float64 // 0 if records do not expire, or if that is unknown

	// Load returns the utilisation of the busiest consumer, of the busiest partition, or of the busiest consumer under an unlucky
	// assignment. It must not fall as a factor of the change rises.
	Load func(Change, metrics.Bottleneck) (float64, error)

	// LoadAtMost, if set, returns a cheap upper bound for the Load of the busiest consumer once some consumers are lost.
	LoadAtMost func(lost int) float64
}

// A Sender is a key or a tenant.
type Sender struct {
	Name  partition.Name
	Rate  float64 // at its own peak
	Quota float64 // 0 without one
}

// A Change is one difference from the subject. The zero value changes nothing.
type Change struct {
	What   metrics.Change // [metrics.TimeGrows] also stands for [metrics.SpeedFalls]
	Factor float64        // on the rate or the time
	Lost   int            // for [metrics.ConsumersLost]; fewer than Subject.Consumers
}

// Limits returns the limits that apply to the subject, nearest first. Its errors are those of Load.
func (s Subject) Limits() (metrics.Limits, error) {
	f := finder{Subject: s, known: map[question]float64{}}
	rate := f.ofFactor(metrics.RateGrows, metrics.BusiestConsumer, Sender{Rate: s.Rate})
	list := metrics.Limits{rate, f.ofSpeed()}
	list = append(list, f.otherRates(rate)...)
	list = append(list, f.ofSender(metrics.TenantGrows, s.Tenant)...)
	list = append(list, f.ofSender(metrics.KeyGrows, s.Key)...)
	if !s.FixedGroup {
		list = append(list, f.ofConsumers())
	}
	if s.RetentionSeconds > 0 { // A group that keeps up reads faster than records expire, so it loses none after a shorter outage.
		l := f.newLimit(metrics.Outage, metrics.Retention, "seconds")
		l.Overload = &s.RetentionSeconds
		list = append(list, l)
	}
	if f.err != nil {
		return nil, f.err
	}
	return list.Sorted(), nil
}

// A finder remembers the loads of a subject, and the first error. After that, every load is an overload, which ends any search.
type finder struct {
	Subject
	known map[question]float64
	err   error
}

type question struct {
	Change
	metrics.Bottleneck
}

func (f *finder) load(c Change, b metrics.Bottleneck) float64 {
	if c.Factor == 1 || c.What == metrics.ConsumersLost && c.Lost == 0 {
		c = Change{}
	}
	q := question{c, b}
	if _, known := f.known[q]; !known && f.err == nil {
		f.known[q], f.err = f.Load(c, b)
	}
	if f.err != nil {
		return 1
	}
	return f.known[q]
}

func (f *finder) newLimit(c metrics.Change, b metrics.Bottleneck, unit string) metrics.Limit {
	target := f.Target
	if b == metrics.BusiestPartition {
		target = f.WriteTarget
	}
	return metrics.Limit{Change: c, Bottleneck: b, Unit: unit, TargetUtilisation: target, Consumers: f.Consumers, Threads: f.Threads, Rate: f.Rate}
}

func (f *finder) rateUnit() string {
	if f.Bytes {
		return "bytes/s"
	}
	return "records/s"
}

// ofFactor returns the limit for the growth of a rate.
func (f *finder) ofFactor(c metrics.Change, b metrics.Bottleneck, s Sender) metrics.Limit {
	l := f.newLimit(c, b, f.rateUnit())
	l.Name, l.Planned = s.Name, s.Rate
	search := curve{at: func(factor float64) float64 { return f.load(Change{What: c, Factor: factor}, b) }, whole: true}
	if c == metrics.KeyGrows || c == metrics.TenantGrows {
		search.whole = false
		// At worst, all of the added load goes to one thread. That is the usual case for a key.
		search.slope = s.Rate / f.ThreadRate
		if c == metrics.TenantGrows || b == metrics.BusiestPartition { // At best, it spreads as the other load does.
			search.slope = search.at(1) * s.Rate / f.Rate
		}
		search.most = 1 + farAway*f.Rate/search.at(1)/s.Rate
		if s.Quota > 0 { // Any further records wait in the producers.
			search.most = min(search.most, s.Quota/s.Rate)
		}
	}
	at := func(level float64) *float64 {
		if factor, found := search.reach(level); found {
			return new(factor * s.Rate)
		}
		return nil
	}
	if b != metrics.UnluckyAssignment {
		l.Target = at(l.TargetUtilisation)
	}
	if l.Target != nil || b == metrics.UnluckyAssignment {
		l.Overload = at(1)
	}
	return l
}

// farAway is the multiple from which a limit is of no interest. A higher value would add rows that nobody acts on.
const farAway = 10

func (f *finder) ofSpeed() metrics.Limit {
	l := f.ofFactor(metrics.TimeGrows, metrics.BusiestConsumer, Sender{Rate: 1 / f.ThreadRate})
	if f.PerThread && !f.Bytes {
		l.Unit = "seconds"
		return l
	}
	l.Change = metrics.SpeedFalls
	for _, seconds := range []*float64{&l.Planned, l.Target, l.Overload} {
		if seconds != nil {
			*seconds = float64(f.Threads) / *seconds
		}
	}
	return l
}

// otherRates returns the limits that the peak rate meets apart from that of a typical consumer.
func (f *finder) otherRates(typical metrics.Limit) (list metrics.Limits) {
	topic := Sender{Rate: f.Rate}
	writesPassAt := func(multiple float64) bool {
		return multiple*f.load(Change{}, metrics.BusiestPartition) > f.WriteTarget
	}
	// However distant, a limit of the writes that comes before that of the consumers is what breaks first.
	if f.WriteTarget > 0 && (f.StatesLimit || writesPassAt(farAway) || writesPassAt(typical.Multiple(cmp.Or(typical.Overload, typical.Target)))) {
		list = append(list, f.ofFactor(metrics.RateGrows, metrics.BusiestPartition, topic))
	}
	if !f.Open || typical.Overload == nil {
		return list
	}
	const noticeably = 0.97 // A row for a smaller difference would only repeat the typical figure.
	if l := f.ofFactor(metrics.RateGrows, metrics.UnluckyAssignment, topic); l.Overload != nil && *l.Overload < noticeably**typical.Overload {
		list = append(list, l)
	}
	return list
}

// ofSender returns the limits for the growth of a key or a tenant. That of the partitions is there only if it comes first.
func (f *finder) ofSender(c metrics.Change, s Sender) (list metrics.Limits) {
	if s.Rate == 0 {
		return nil
	}
	if s.Quota > 0 {
		l := f.newLimit(c, metrics.TenantsQuota, f.rateUnit())
		l.Name, l.Planned, l.Overload = s.Name, s.Rate, &s.Quota
		list = append(list, l)
	}
	if s.Quota > 0 && s.Rate >= s.Quota {
		return list
	}
	l := f.ofFactor(c, metrics.BusiestConsumer, s)
	if l.Target != nil || s.Quota == 0 { // Otherwise the quota says it all.
		list = append(list, l)
	}
	farthest := l.Multiple(cmp.Or(l.Overload, l.Target))
	if f.WriteTarget > 0 && farthest > 1 && f.load(Change{What: c, Factor: farthest}, metrics.BusiestPartition) > 1 {
		list = append(list, f.ofFactor(c, metrics.BusiestPartition, s))
	}
	return list
}

func (f *finder) ofConsumers() metrics.Limit {
	l := f.newLimit(metrics.ConsumersLost, metrics.BusiestConsumer, "consumers")
	lost := 0
	at := func(level float64) *float64 {
		passes := func(lost int) bool {
			if lost == f.Consumers {
				return true
			}
			isSafe := lost > 0 && f.LoadAtMost != nil && f.LoadAtMost(lost) <= level
			return !isSafe && f.load(Change{What: metrics.ConsumersLost, Lost: lost}, l.Bottleneck) > level*(1+roundingSlack)
		}
		// The steps double, because the limit is usually near. The last step is then halved until it is one consumer.
		within := lost - 1
		for step := 1; !passes(lost); {
			within, lost = lost, min(lost+step, f.Consumers)
			if !f.Erratic {
				step *= 2
			}
		}
		for within+1 < lost {
			if middle := (within + lost) / 2; passes(middle) {
				lost = middle
			} else {
				within = middle
			}
		}
		return new(float64(lost))
	}
	l.Target = at(f.Target)
	l.Overload = at(math.Max(1, f.Target))
	return l
}

// roundingSlack keeps a load of exactly the target from passing it by a floating-point error.
const roundingSlack = 1e-9
