package contract

import (
	"fmt"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

func (p placer) overflow() *deploy.Overflow { return p.routing(p.Partitions).Overflow }

// size returns the mean amount that a record of a key adds to the router's counts.
func (p placer) size(key int) float64 {
	if !p.Routing.Overflow.ByBytes {
		return 1
	}
	return float64(p.keys.Bytes(key)) / float64(p.keys.Records(key))
}

// keyDecays is the most decay times of traffic that the router's count of a key holds.
//
// It is one more than keyDecays in package salting: a steady rate leaves 4 decay times in the count whenever the count
// decays, and the traffic until the next decay comes on top.
const keyDecays = 5

// movable returns a function that takes records in time order, and reports whether the overflow router may have
// diverted them. It assumes the worst: a key comes from one producer, which has no other key for that partition and so
// takes the key to be large. Then only the router's demand for more than two recent records keeps a key at home.
func (p placer) movable() func(formats.Placed) bool {
	o := p.overflow()
	if o == nil {
		return func(formats.Placed) bool { return false }
	}
	counts := make([]float64, p.keys.Len())
	last := make([]float64, p.keys.Len()) // in decay times of a key
	return func(rec formats.Placed) bool {
		now := rec.Time.Sub(p.newest[0].Time).Seconds() / (keyDecays * o.DecaySeconds)
		counts[rec.Key] = 1 + counts[rec.Key]/(1+now-last[rec.Key])
		last[rec.Key] = now
		return counts[rec.Key] > 2
	}
}

// recent returns the records of the last three decay times. If any was diverted, the records before it are left out,
// because they may predate the router.
func (p placer) recent() []formats.Placed {
	end := p.newest[len(p.newest)-1].Time
	// A period under three decay times would be dominated by the burst that the router allows, and a
	// longer period would be slower to show that a router was deployed or removed.
	list := p.newest[slices.IndexFunc(p.newest, func(rec formats.Placed) bool {
		return end.Sub(rec.Time).Seconds() <= 3*p.Routing.Overflow.DecaySeconds
	}):]
	return list[max(0, slices.IndexFunc(list, p.diverted)):]
}

// undiverted looks for a partition that receives far more than the overflow router would let through. A smaller
// excess can also come from bursts or unequal producers, so it is a finding.
func (p placer) undiverted(r *RuleResult) string {
	// An excess of up to 5% is taken for noise, and only an excess of over 25% fails the rule. Lower factors would fail
	// builds because of a burst, and higher factors would miss a producer without the router.
	const suspicious, tolerance = 1.05, 1.25
	o := p.overflow()
	if o == nil {
		return ""
	}
	list := p.recent()
	seconds := list[len(list)-1].Time.Sub(list[0].Time).Seconds()
	if seconds == 0 {
		return ""
	}
	loads := make([]float64, p.Partitions)
	atHome := make([]float64, p.keys.Len())
	for _, rec := range list {
		loads[rec.Partition] += p.size(rec.Key)
		if rec.Partition == p.hashed[rec.Key] {
			atHome[rec.Key] += p.size(rec.Key)
		}
	}
	busiest := floats.MaxIdx(loads)
	// The router's count of a key starts at 0. With this key rate, a key is above the real one from any start.
	rule := salting.Overflow{KeyRate: o.KeyRate * (1 + keyDecays*o.DecaySeconds/seconds), PartitionRate: o.PartitionRate}
	large := seconds * rule.MovableRate(floats.Sum(loads)/seconds, p.Partitions)
	unmovable := loads[busiest]
	for key, amount := range atHome {
		if p.hashed[key] != busiest {
			atHome[key] = 0
		} else if amount > large {
			unmovable -= amount
		}
	}
	budget := o.PartitionRate * (seconds + o.DecaySeconds/2) // An idle partition accepts a burst.
	excess := loads[busiest] / max(budget, unmovable, floats.Sum(loads)/float64(len(loads)))
	if excess <= suspicious {
		return ""
	}
	ratio := loads[busiest] / seconds / o.PartitionRate
	if excess <= tolerance {
		p.warn(finding.Finding{Code: OverBudget, Partition: busiest, Value: ratio})
		return ""
	}
	r.Observed = &ratio
	r.Unit = Ratio
	rate := func(x float64) string { return units.Rate{PerSecond: x, Bytes: o.ByBytes}.InWords() }
	text := fmt.Sprintf("Partition %d receives %s, and records should be diverted above %s.", busiest, rate(loads[busiest]/seconds),
		rate(o.PartitionRate))
	key := p.keys.Name(floats.MaxIdx(atHome), p.KeyEncoding)
	if !p.diverted(list[0]) {
		r.mention(text+" Key ", key)
		return " is not diverted, so the producers lack the overflow partitioner." + deployFix + waitFix
	}
	r.mention(text+" Too little of key ", key)
	return " is diverted: a producer lacks the overflow partitioner, or its acknowledgements are too rare." + deployFix + waitFix
}
