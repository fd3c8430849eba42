package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
)

// FormatRate formats a rate in the demand's unit, such as "16,900/s" or "70 MB/s".
func (d *Demand) FormatRate(rate float64) string {
	if d.By == placement.Bytes {
		return units.FormatBytes(rate) + "/s"
	}
	return units.FormatRate(rate)
}

// explain returns the capacity calculation, one step per line.
func (d *Demand) explain() []string {
	list := []string{fmt.Sprintf("Current rate: %s", d.FormatRate(d.Rate))}
	if d.GrowthPerYear != 0 && d.HorizonYears != 0 {
		list = append(list, fmt.Sprintf("Future rate T: %s × %.4g^%.4g = %s",
			d.FormatRate(d.Rate), 1+d.GrowthPerYear, d.HorizonYears, d.FormatRate(d.designRate())))
	}
	usable := fmt.Sprintf("Consumer limit C: %s × %s", d.FormatRate(d.ConsumerRate), units.FormatPercent(d.Utilisation))
	if d.OutageSeconds > 0 {
		recovery := fmt.Sprintf("1 / (1 + %s / %s) = %s", units.FormatSeconds(d.OutageSeconds),
			units.FormatSeconds(d.DrainSeconds), units.FormatPercent(1/d.recovery()))
		usable = fmt.Sprintf("Consumer limit C: %s × min(%s, %s)",
			d.FormatRate(d.ConsumerRate), units.FormatPercent(d.Utilisation), recovery)
	}
	list = append(list, fmt.Sprintf("%s = %s", usable, d.FormatRate(d.consumerLimit())))
	bound := fmt.Sprintf("T / C = %s / %s = %.4g",
		d.FormatRate(d.designRate()), d.FormatRate(d.consumerLimit()), d.designRate()/d.consumerLimit())
	if d.PartitionRate > 0 {
		upper := d.PartitionRate * d.Utilisation
		list = append(list, fmt.Sprintf("Partition limit P: %s × %s = %s",
			d.FormatRate(d.PartitionRate), units.FormatPercent(d.Utilisation), d.FormatRate(upper)))
		bound = fmt.Sprintf("max(T / P, T / C) = max(%.4g, %.4g)", d.designRate()/upper, d.designRate()/d.consumerLimit())
	}
	return append(list, fmt.Sprintf("Partitions for even load: %s, rounded up to %d", bound, d.throughputBound()))
}

// reasons returns Proposal.Because.
func (p *Planner) reasons(o option, r *Proposal) []string {
	if !r.Feasible {
		return []string{p.obstacle(o, r)}
	}
	d, c := p.demand, r.Cost
	list := []string{
		p.producerChange(o, r),
		fmt.Sprintf("The busiest partition receives %s, and its limit is %s.",
			d.FormatRate(r.HottestRate), d.FormatRate(d.partitionLimit())),
		fmt.Sprintf("The brokers hold %s, with up to %s of indexes and at least %d open files.",
			units.Plural(c.Replicas, "replica"), units.FormatBytes(c.IndexBytes), c.OpenFiles),
	}
	if g := r.Growth; g != nil {
		list = append(list, fmt.Sprintf("Growing to %d partitions later moves %s of keys and %s of records.",
			g.Partitions, units.FormatPercent(g.KeysMovedShare), units.FormatPercent(g.RecordsMovedShare)))
	}
	return list
}

func (p *Planner) producerChange(o option, r *Proposal) string {
	salted := slices.DeleteFunc(slices.Clone(r.HotKeys), func(k HotKey) bool { return len(k.Partitions) == 1 })
	table := "Producers need a routing table with " + units.Plural(len(r.HotKeys), "key") + "."
	switch {
	case o.method == isolateTenants && len(r.Pools) == 1:
		return "No tenant needs its own partitions. Producers must enforce the quota."
	case o.method == isolateTenants:
		return "Producers must route by tenant and enforce the quotas."
	case o.method == isolateKeys:
		return fmt.Sprintf("Producers must reserve %s for %s, and hash all other keys to the first %d.",
			units.Plural(len(o.table), "partition"), names(r.HotKeys), o.hashed)
	case len(salted) > 0:
		return fmt.Sprintf("%s The records of %s lose their order.", table, names(salted))
	case o.table != nil:
		return table + " No key is salted."
	case p.source.Client.IgnoresKey():
		return fmt.Sprintf("Client %s ignores keys, so their records are not kept in order.", p.source.Client.Name)
	}
	return "Each key has one partition, which keeps its order."
}

func names(keys []HotKey) string {
	switch len(keys) {
	case 1:
		return keys[0].Name()
	case 2:
		return keys[0].Name() + " and " + keys[1].Name()
	}
	return keys[0].Name() + " and " + units.Plural(len(keys)-1, "other key")
}

// obstacle says why an option is infeasible, and what to change.
func (p *Planner) obstacle(o option, r *Proposal) string {
	d := p.demand
	switch {
	case o.layout == nil:
		return p.noCountFits(o.method)
	case o.slow && d.tooSlow():
		return fmt.Sprintf("Exponential processing times alone have a p99 of %s. Use faster consumers, "+
			"or raise --latency-p99.", units.FormatSeconds(d.processingP99()))
	case o.slow:
		fix := "Use faster consumers, or raise --latency-p99."
		if p.replays() && p.width > int64(time.Second) {
			fix = "Plan for short bursts with --peak 1s, use faster consumers, or raise --latency-p99."
		}
		return fmt.Sprintf("Even with %s, p99 latency is not safely below %s. %s",
			units.Plural(r.Partitions, "partition"), units.FormatSeconds(d.LatencyP99Seconds), fix)
	case p.breaksOrder(o) && p.source.Client.IgnoresKey():
		return fmt.Sprintf("Client %s ignores keys. Use --client java, or remove --keep-order.", p.source.Client.Name)
	case p.breaksOrder(o):
		return "Salting hot keys reorders their records. Remove --keep-order, use faster consumers, or change the key."
	}
	text := fmt.Sprintf("This needs %d consumers. Allow them with --max-consumers %[1]d.", o.consumers)
	if o.hashed < o.partitions {
		text += " Isolation needs one consumer per partition."
	}
	return text
}

func (p *Planner) noCountFits(m method) string {
	d := p.demand
	limit := d.partitionLimit()
	fix := fmt.Sprintf("Use faster consumers, or try --max-partitions %d.", maxSearched)
	if d.MaxPartitions == maxSearched || d.throughputBound() > maxSearched {
		fix = "Use faster consumers or several topics."
	}
	key, rate := p.largestKey(m != saltKeys)
	if d.throughputBound() > d.MaxPartitions || rate <= dedicatedFraction*limit {
		return fmt.Sprintf("No count up to %s fits. %s", units.Plural(d.MaxPartitions, "partition"), fix)
	}
	relation := "above"
	if rate <= limit {
		relation = "too close to"
	}
	text := fmt.Sprintf("Key %s alone has %s, %s the %s that one partition may receive.",
		p.keyName(key).Name(), d.FormatRate(rate), relation, d.FormatRate(limit))
	switch {
	case key == p.null:
		return text + " Give these records distinct keys."
	case m == isolateTenants:
		return text + " Plan without --per-tenant to salt it."
	}
	return text
}

// largestKey returns the largest key that the client sends to one partition, and its peak rate.
func (p *Planner) largestKey(includeTop bool) (largest int, highest float64) {
	if includeTop && len(p.top) > 0 {
		largest, highest = p.top[0].key, p.top[0].peak
	}
	if p.null >= 0 && p.digests.Rule(p.null).Decides() && slices.Max(p.rates(p.null)) > highest {
		return p.null, slices.Max(p.rates(p.null))
	}
	return largest, highest
}

// warnings lists the weaknesses of one plan.
func (p *Planner) warnings(l layout, simulated *bench.Result) []string {
	d, list := p.demand, []string{}
	if d.Consumers > l.partitions {
		list = append(list, fmt.Sprintf("With %d consumers, %d would be idle.", d.Consumers, d.Consumers-l.partitions))
	} else if d.Consumers > l.consumers {
		// More consumers than planned can be worse, because the assignor then combines other partitions.
		reassigned := l
		reassigned.consumers = d.Consumers
		if u := p.utilisation(reassigned); u > d.Utilisation {
			list = append(list, fmt.Sprintf("With %d consumers, peak utilisation would be %s.", d.Consumers,
				units.FormatPercent(u)))
		}
	}
	if p.measured && p.replays() && simulated.UtilisationMax > 1 &&
		p.resolution() <= int64(time.Second) && p.width > int64(time.Second) {
		list = append(list, fmt.Sprintf("Bursts shorter than %v load a consumer to %s. To plan for them, use --peak 1s.",
			units.Duration(p.width), units.FormatPercent(simulated.UtilisationMax)))
	}
	if l.partitions == d.Partitions && l.table == nil && l.tenants == nil && p.hashRisk(l) > maxHashRisk {
		list = append(list, fmt.Sprintf(
			"The topic fits today's keys, but has a %.0f%% risk of exceeding the limit if the keys change.", 100*p.hashRisk(l)))
	}
	if slices.ContainsFunc(l.table, func(r route) bool { return len(p.source.Keys.Key(r.key)) == 0 }) {
		list = append(list, "The empty key is hot. Unlike a null key, it is hashed to one partition. "+
			"If the input is a file in which it means null, add --null-marker ''.")
	}
	if c := p.source.Cluster; c != nil && l.partitions < len(c.Brokers) {
		list = append(list, "There are fewer partitions than brokers. To limit the load of each, set --partition-rate.")
	}
	if l.table != nil && p.source.Synthetic {
		list = append(list, "The keys are synthetic. Plan with real keys before you deploy the routing.")
	}
	return list
}

// inputWarnings lists the reasons to doubt the sample.
func (p *Planner) inputWarnings(backtest *Backtest) []string {
	const tooLarge, wanted = 0.05, 0.02 // standard errors of the load of a full partition, relative to that load
	d, list := p.demand, []string{}
	records, _ := p.source.Keys.Total()
	if sampling := p.source.Keys.Sampling(); sampling != nil {
		list = profile.SamplingWarnings(sampling)
	} else if e := math.Sqrt(float64(d.throughputBound()-1)*p.sum.variance) / p.sum.rate; e > tooLarge {
		needed := float64(records) * e * e / wanted / wanted
		magnitude := math.Pow10(int(math.Log10(needed)))
		list = append(list, fmt.Sprintf("The sample of %s is too small: partition loads are uncertain by up to %.0f%%. "+
			"Another sample may give another plan. Use about %s records.",
			units.Plural(records, "record"), 100*e, units.FormatCount(int64(math.Ceil(needed/magnitude)*magnitude))))
	}
	if p.measured && p.width == p.covered() {
		list = append(list, fmt.Sprintf("The trace covers only %s, so it may miss the peak. Use a longer one, or set --rate.",
			units.FormatSeconds(float64(p.width)/1e9)))
	}
	if seconds := float64(p.bucket) / 1e9; seconds > cmp.Or(d.WindowSeconds, DefaultWindow.Seconds()) {
		list = append(list, fmt.Sprintf("The input has only totals per %s, so it hides shorter peaks. "+
			"Read a shorter period to see them.", units.FormatSeconds(seconds)))
	}
	if p.bucket > 0 && !slices.ContainsFunc(p.rows, func(r traffic.Row) bool { return r.Key != otherKeys }) {
		list = append(list, "The input lists no hot keys per time window, so the plan assumes that no key has bursts.")
	} else if p.bucket > 0 && d.PerTenant {
		list = append(list, "The input hides bursts of a tenant that involve many keys. Plan from a trace to include them.")
	}
	if p.capped {
		list = append(list, fmt.Sprintf("Some time windows reach the limit of %d hot keys in a profile, so the "+
			"peak utilisation may be too low. Plan from the topic itself, or from a trace.", traffic.MaxHotKeys))
	}
	if step := p.resolution(); p.replays() && float64(step)/p.speed() >= float64(time.Second/2) &&
		len(p.rows) > int(p.length()/step) {
		list = append(list, fmt.Sprintf("The timestamps are rounded to %v, so the replay overstates the latency.",
			units.Duration(step)))
	}
	if backtest != nil && !backtest.Passed {
		list = append(list, "The first half of the trace did not predict the second. "+
			"The plan covers both, but not a higher peak or a new hot key.")
	}
	return list
}

// notes explains the missing choices and lists the assumptions.
func (p *Planner) notes(options []option, counts []Count) []string {
	d, list := p.demand, []string{}
	if d.Partitions > 0 && options[0].layout != nil && !d.PerTenant &&
		(options[0].partitions > d.Partitions || options[0].table != nil) {
		now := p.Unchanged(d.Partitions)
		list = append(list, fmt.Sprintf("Without a change, %s on %s would reach %s utilisation.",
			units.Plural(now.Consumers, "consumer"), units.Plural(d.Partitions, "partition"), units.FormatPercent(now.Utilisation)))
		if options[0].hashed > d.Partitions {
			list = append(list, fmt.Sprintf("With a multiple of %d, each new partition takes keys from only one old one.",
				d.Partitions))
		}
	}
	if d.PerTenant && options[0].layout != nil {
		list = append(list, "The shared partitions have room for one tenant at its full quota, but not for all at once.")
	}
	if note := p.narrowFit(options, counts); note != "" {
		list = append(list, note)
	}
	switch {
	case !p.feasible(options[0]) || d.PerTenant || len(p.top) == 0 || len(options) == 3:
	case len(options) == 1 && !p.hasHotKeys():
		list = append(list, "No key is hot enough to pin or salt.")
	case len(options) == 1:
		list = append(list, "Pinning or salting hot keys would save few or no partitions.")
	case options[0].method == saltKeys || options[1].method == saltKeys:
		list = append(list, "Pinning hot keys would save few or no partitions.")
	default:
		list = append(list, "Salting hot keys would save few or no partitions.")
	}
	if p.by != d.By {
		list = append(list, fmt.Sprintf("The input has no sizes, so each record is assumed to be %s.",
			units.FormatBytes(d.recordBytes())))
	}
	if p.tail(p.windows[0]); p.windows[0].unkeyed > 0 {
		list = append(list, fmt.Sprintf("%s of the load is not partitioned by key and is assumed to spread evenly.",
			units.FormatPercent(p.windows[0].unkeyed/p.peakRate())))
	}
	if d.RetentionSeconds > 0 && !p.timed() {
		list = append(list, "Disk usage assumes that the peak rate lasts for the whole retention time.")
	} else if d.RetentionSeconds > 0 {
		list = append(list, "Disk usage follows the mean rate of the trace, not its peak.")
	}
	return list
}

// narrowFit describes the smallest count that fits the sample but was rejected as a risk, or returns "".
func (p *Planner) narrowFit(options []option, counts []Count) string {
	i := slices.IndexFunc(options, func(o option) bool { return o.method == hashKeys && o.layout != nil })
	if i < 0 || p.source.Synthetic || p.demand.LatencyP99Seconds > 0 {
		return ""
	}
	n := p.demand.Partitions
	if first := slices.IndexFunc(counts, func(c Count) bool { return c.Imbalance <= c.Allowed }); n == 0 && first >= 0 {
		n = counts[first].Partitions
	}
	l := keyHash(n)
	if n == 0 || n >= options[i].partitions || p.fullness(l) > 1 || p.fits(l) {
		return ""
	}
	reason := "leave no margin for sampling error"
	if risk := p.hashRisk(l); risk > maxHashRisk {
		reason = fmt.Sprintf("have a %.0f%% risk of exceeding the limit if the keys change", 100*risk)
	}
	return fmt.Sprintf("%d partitions fit today's keys at %s utilisation, but %s.",
		n, units.FormatPercent(p.utilisation(l)), reason)
}
