package reports

import (
	"cmp"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// An Option is what one strategy or one plan does to a topic, as the charts draw it. [Comparison.Options] makes options of
// simulated results. All shares are from 0 to 1, and a figure that is unknown or does not apply is NaN.
type Option struct {
	Name   string // says what is done, for a heading or a row: "Salt the 4 largest keys, with 8 salts each"
	Noun   string // is short, for a title: "salting"
	Line   string // labels a line, and is the same for all of its points: "salting, 8 salts"
	Group  string // heads the option's block in a table with several setups; may be empty
	Colour document.Colour
	Chosen bool // a plan recommends this option
	Hashes bool // the client's own partitioner places every key

	Partitions, Consumers, Threads int
	ExtraConsumers                 int // for a topic that the option adds
	// Changes words the topic and the group if those change during the run, as in "12 partitions grow to 24, 12 consumers".
	Changes string

	Utilisation float64                // of the busiest consumer; 1 is full capacity
	Range       [2]float64             // of Utilisation, over where the real keys hash; zeros if there is none
	Even        float64                // the utilisation of every consumer under a perfect balance
	Loads       []metrics.ConsumerLoad // the highest is Utilisation
	Imbalance   float64                // the busiest partition's load, divided by the mean
	metrics.Delay

	OrderingLoss float64 // the share of the records without an order guarantee
	AnyKey       bool    // any key can lose its order, and OrderingLoss is only what one simulation gave
	OutOfOrder   float64 // the share of the records that were processed after a later one
	Churn        float64 // the share of the records whose key goes to another partition than today

	Salted string // names the keys that get plain suffixes, such as "the 4 largest keys"; empty for any other option

	// These are the shares of the second largest key and tenant, or 0 if unknown. They show what a larger first one implies.
	SecondKey, SecondTenant float64

	Hindsight bool     // the option was given the hot keys in advance, although they change
	HeldBack  float64  // the share of the traffic that a quota keeps from the consumers
	Stalls    bool     // a backlog never clears, although no consumer is overloaded
	Costs     []string // what else the option takes, as phrases such as "3 more consumers"

	// Course is set if Utilisation is not proportional to the rate. It has utilisations by the factor on the rate, in ascending
	// order from 1. Its last point is where the target is reached, or else the only one. Beyond that, the load is proportional.
	Course []document.Point

	Run *bench.Result // has the lag over time; nil if that is unknown
}

// Options returns the option of each of the given rows, which are rows of c.
func (c *Comparison) Options(rows ...*Row) (options []Option) {
	for _, r := range rows {
		o := Option{
			Name: c.RowName(r), Noun: c.shortNoun(r, rows), Line: c.lineName(r), Colour: ColourOf(r.Strategy), Hashes: r.Hashes(),
			Partitions: r.Partitions, Consumers: r.Consumers, Threads: r.Threads, ExtraConsumers: r.ExtraConsumers,
			Utilisation: r.Utilisation, Even: r.Bound.EvenUtilisation, Loads: r.ConsumerLoads, Delay: r.Delay,
			Imbalance:    valueOf(r, "imbalance"),
			OrderingLoss: r.SplitShare, AnyKey: r.SplitsAnyKey, OutOfOrder: valueOf(r, "reorderedShare"),
			Churn:     valueOf(r, "recordsMovedShare"),
			SecondKey: secondShare(r.LargestKeys), SecondTenant: secondShare(r.LargestTenants),
			Hindsight: r.Hindsight, HeldBack: r.HoldsBack(), Stalls: r.stalls() || r.starves(), Costs: costsOf(r),
		}
		if len(groupBy(rows, sameSetup)) > 1 {
			o.Group = SetupName(where(rows, func(other *Row) bool { return sameSetup(r, other) }))
		}
		if s, salts := r.Strategy.(*strategy.Salted); salts && !s.Chosen && s.Table == nil {
			o.Salted = saltedKeys(r.Result, s).text
		}
		if r.Key != "" {
			o.Colour = 0
		}
		if len(r.Changes) > 0 {
			o.Changes = groupName([]*Row{r})
		}
		if r.RangesOverNames("utilisation") {
			o.Range = r.Intervals["utilisation"]
		}
		if c.InBytes {
			o.Imbalance = valueOf(r, "bytesImbalance")
		}
		if c.NewTopic || r.Today && o.Churn == 0 {
			o.Churn = math.NaN()
		}
		if !r.Untimed {
			o.Run = r.Result
		}
		options = append(options, o)
	}
	return options
}

func secondShare(peaks []bench.KeyPeak) float64 {
	if len(peaks) < 2 {
		return 0
	}
	return peaks[1].Share
}

// shortNoun names the family of a strategy, unless that would not tell it from the others in its setup.
func (c *Comparison) shortNoun(r *Row, rows []*Row) string {
	relatives := where(rows, func(other *Row) bool { return sameSetup(r, other) && family(other.Result) == family(r.Result) })
	if r.Key != "" || r.Migration != "" || len(relatives) > 1 {
		return c.Noun(r)
	}
	return family(r.Result)
}

// lineName leaves out the sizes that follow from the traffic, because those change along a line.
func (c *Comparison) lineName(r *Row) string {
	if r.Key != "" {
		return r.Key
	}
	switch s := r.Strategy.(type) {
	case *strategy.Salted:
		switch {
		case s.Chosen || s.Table != nil:
			return "salting onto quiet partitions"
		case s.Detect == "online":
			return c.Noun(r)
		}
		return "salting, " + units.Plural(s.Salts, "salt")
	case *strategy.Dedicated:
		return "dedicated topics"
	}
	return c.Noun(r)
}

// costsOf lists what a row takes, apart from order and churn.
func costsOf(r *Row) (costs []string) {
	if r.HoldsBack() > 0 {
		costs = append(costs, fmt.Sprintf("the excess over the quotas waits, which is %s of the traffic", units.FormatPercent(r.HoldsBack())))
	} else if r.Quotas != nil {
		costs = append(costs, "a rate limiter in the producers")
	}
	if r.ExtraConsumers > 0 {
		costs = append(costs, "a new topic with "+units.Plural(r.ExtraConsumers, "more consumer"))
	}
	if needsPartitioner(r) {
		costs = append(costs, "a custom partitioner")
	}
	if _, queues := r.Strategy.(*strategy.FairQueue); queues {
		costs = append(costs, "a queue in each consumer")
	}
	if r.BufferSeconds > 0 {
		costs = append(costs, fmt.Sprintf("it protects only until its buffer is full, after about %s", units.FormatSeconds(units.Round(r.BufferSeconds, 2))))
	}
	return costs
}

// ColourOf returns the colour that a strategy has in every chart. Related strategies share one.
func ColourOf(s strategy.Strategy) document.Colour {
	switch s.(type) {
	case *strategy.KeyHash:
		return document.Charcoal
	case *strategy.Salted:
		return document.Blue
	case *strategy.Isolated, *strategy.Pinned, *strategy.PerTenant, *strategy.ShuffleShard:
		return document.Teal
	case *strategy.Threads, *strategy.ShareGroup, *strategy.FairQueue:
		return document.SkyBlue
	case *strategy.NoKey, *strategy.RoundRobin, *strategy.Sticky:
		return document.Silver
	case *strategy.Dedicated:
		return document.Brown
	case *strategy.Quota:
		return document.Pink
	}
	return document.Orange // Overflow, the other routers that decide at run time, and a caller's own.
}

func (o Option) keepsOrder() bool { return o.OrderingLoss == 0 && !o.AnyKey }

// meets reports whether the consumers process all of the traffic within a target.
func (o Option) meets(target float64) bool { return o.tone(target) == document.Fine }

// tone is like [Row.sign].
func (o Option) tone(target float64) document.Tone {
	tone := document.ToneOf(o.Utilisation, target)
	switch {
	case o.Stalls:
		return document.Overloaded
	case tone == document.Fine && o.HeldBack > 0:
		return document.AtRisk
	}
	return tone
}

// delayed returns the number of delayed tenants or the share of the delayed keys. It is NaN if unknown.
func (o Option) delayed(tenants bool) float64 {
	switch {
	case tenants && o.DelayedTenants != nil:
		return float64(*o.DelayedTenants)
	case !tenants && o.DelayedKeyShare != nil:
		return *o.DelayedKeyShare
	}
	return math.NaN()
}

// group names the consumers, as in "24 consumers with 4 threads each".
func (o Option) group() string {
	consumers := units.Plural(o.Consumers, "consumer")
	if o.Threads > 1 {
		return fmt.Sprintf("%s with %d threads each", consumers, o.Threads)
	}
	return consumers
}

// topic names the topic and its group, as in "12 partitions, 6 consumers".
func (o Option) topic() string {
	return cmp.Or(o.Changes, units.Plural(o.Partitions, "partition")+", "+o.group())
}

func (o Option) line() string { return cmp.Or(o.Line, o.Noun) }

// nounsOf lists some options for a title.
func nounsOf(options []Option, conjunction string) string {
	var nouns []string
	for _, o := range options {
		nouns = append(nouns, o.Noun)
	}
	return wording.Series(distinct(nouns), conjunction)
}
