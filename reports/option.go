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

// An Option has the figures that the charts draw for one strategy or one plan. [Comparison.Options] makes options from the
// results of a simulation.
//
// All shares are from 0 to 1, and a utilisation of 1 is full capacity. A figure that is unknown or does not apply is NaN,
// unless its field says otherwise.
type Option struct {
	// Name heads a panel or a row, and says what is done, as in "Salt the 4 largest keys, with 8 salts each".
	Name string

	// Noun is a short name for use within a title, such as "salting".
	Noun string

	// Line labels the line that the option belongs to in a chart that varies a setting, as in "salting, 8 salts". It must be
	// the same for all points of that line. The default is Noun.
	Line string

	// Group heads the option's block of rows in a table with several setups; see [SetupName]. It may be empty.
	Group string

	// Colour is that of the option's bars or line; see [ColourOf].
	Colour document.Colour

	// Chosen is true if the planner recommends this option.
	Chosen bool

	// Hashes is true for plain key hashing, in which the client's own partitioner places every key.
	Hashes bool

	// Custom is true for a strategy that is not built in, such as one from [strategy.FromFunc].
	Custom bool

	// These are the partitions of the topic, the consumers in the group, and the threads in each consumer.
	Partitions, Consumers, Threads int

	// ExtraConsumers is the number of further consumers for a topic that the option adds, such as one for the hot keys.
	ExtraConsumers int

	// Changes describes the topic and the group if those change during the simulation, as in "12 partitions grow to 24, 12
	// consumers". Otherwise it is empty.
	Changes string

	// Utilisation is the load of the busiest consumer, divided by its capacity.
	Utilisation float64

	// Range has the 10th and the 90th percentile of Utilisation for generated keys, whose real counterparts can hash to any
	// partition. Both are 0 if there is no such range.
	Range [2]float64

	// Even is the utilisation that every consumer would have under a perfect balance.
	Even float64

	// Loads has the load of each consumer. The highest is Utilisation.
	Loads []metrics.ConsumerLoad

	// Imbalance is the load of the busiest partition, divided by the mean of all partitions.
	Imbalance float64

	// Delay says how many other keys and tenants wait behind an overload.
	metrics.Delay

	// OrderingLoss is the share of the records that have no order guarantee.
	OrderingLoss float64

	// AnyKey is true if the option guarantees the order of no key. OrderingLoss is then only what one simulation observed.
	AnyKey bool

	// Observed is true if OrderingLoss was only observed, and the order of no key is guaranteed; see [bench.Result.SplitObserved].
	Observed bool

	// OutOfOrder is the share of the records that really were processed after a later record of their key.
	OutOfOrder float64

	// Churn is the share of the records whose key goes to another partition than today.
	Churn float64

	// Salted names the keys that get the salts #0, #1 and so on, as in "the 4 largest keys". It is empty for any other option,
	// including salts that are chosen to land on given partitions.
	Salted string

	// Salts is the number of salts that each of those keys gets, or 0 if Salted is empty.
	Salts int

	// These are the shares of the traffic that the second largest key and tenant send, or 0 if unknown. [Charts.Skew] states
	// them, because in generated traffic they change with the share of the largest.
	SecondKey, SecondTenant float64

	// Hindsight is true if the option was given the hot keys in advance, although they change; see [Row.Hindsight].
	Hindsight bool

	// HeldBack is the share of the traffic that a quota keeps from the consumers.
	HeldBack float64

	// Stalls is true if a backlog never clears for another reason than an overloaded consumer, for example because a tenant
	// always exceeds its quota.
	Stalls bool

	// Costs lists what else the option needs, as phrases such as "a custom partitioner". [Charts.Protections] shows them.
	Costs []string

	// Course tells [Charts.Growth] how the utilisation rises if it is not proportional to the rate, and is otherwise nil. In
	// each point, X is a multiple of today's rate, and Y the utilisation at that rate. The points ascend from X = 1. If there
	// are several, the last is where the target is reached. Beyond the last point, the utilisation is taken to be proportional.
	Course []document.Point

	// Run is the simulation from which [Charts.Lag] takes the lag over time. It is nil if the lag is unknown.
	Run *bench.Result
}

// Options converts rows of c into the options that the methods of [Charts] take, in the same order. To convert all rows, call
// c.Options(c.Results...).
func (c *Comparison) Options(rows ...*Row) (options []Option) {
	for _, r := range rows {
		o := Option{
			Name: c.RowName(r), Noun: c.shortNoun(r, rows), Line: c.lineName(r), Colour: ColourOf(r.Strategy), Hashes: r.Hashes(),
			Partitions: r.Partitions, Consumers: r.Consumers, Threads: r.Threads, ExtraConsumers: r.ExtraConsumers,
			Utilisation: r.Utilisation, Even: r.Bound.EvenUtilisation, Loads: r.ConsumerLoads, Delay: r.Delay,
			Custom:       strategy.Name(r.Strategy) == strategy.Custom,
			Imbalance:    valueOf(r, "imbalance"),
			OrderingLoss: r.SplitShare, AnyKey: r.splitsAnyKey(), Observed: r.SplitObserved, OutOfOrder: valueOf(r, "reorderedShare"),
			Churn:     valueOf(r, "recordsMovedShare"),
			SecondKey: secondShare(r.LargestKeys), SecondTenant: secondShare(r.LargestTenants),
			Hindsight: r.Hindsight, HeldBack: r.HoldsBack(), Stalls: r.stalls() || r.starves(), Costs: costsOf(r),
		}
		if len(groupBy(rows, sameSetup)) > 1 {
			o.Group = SetupName(where(rows, func(other *Row) bool { return sameSetup(r, other) }))
		}
		if s, salts := r.Strategy.(*strategy.Salted); salts && !s.Chosen && s.Table == nil {
			o.Salted, o.Salts = saltedKeys(r.Result, s).text, s.Salts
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

// ColourOf returns the colour that a strategy has in every chart. Related strategies, such as isolation and pinning, share a
// colour. A strategy of your own is orange, like the built-in ones that choose partitions at run time.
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
	return document.ToneOf(o.Utilisation, target).Withheld(o.Stalls || o.HeldBack > 0)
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
