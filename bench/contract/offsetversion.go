package contract

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
)

func (f *contractFile) offsetAsVersion(c *Contract, field string, v *config.Node) error {
	if v.Kind != config.Bool || v.Text != "true" && v.Text != "false" {
		return f.ErrorAtNode(v, field, v.Shown()+" is neither true nor false", "write true if consumers take the offset for the version of a key")
	}
	c.OffsetAsVersion = v.Text == "true"
	return nil
}

// offsetAsVersion is broken by growth, of the past revision, proposed or allowed:
// offsets of a new partition begin at 0, so that whoever keeps the highest version
// drops the updates and deletes of each key that moved there until the offset has
// caught up. See https://www.slideshare.net/Dainius/dont-change-the-partition-count-for-kafka-topics
func (k *checker) offsetAsVersion() *RuleResult {
	if !k.OffsetAsVersion {
		return nil
	}
	r := k.result(RuleOffsetAsVersion, Share)
	from, to := k.side(), k.proposed()
	if k.baseline != nil && k.baseline.Contract != nil {
		from = k.sideOf(k.baseline.Contract)
	}
	change := "change"
	if from == to && len(k.AllowedGrowth) > 0 && slices.Max(k.AllowedGrowth) > from.Partitions {
		to.Partitions, change = slices.Max(k.AllowedGrowth), "allowed growth"
	}
	none := 0.0
	r.Limit, r.Observed, r.Passed = &none, &none, true
	if from == to {
		r.Message = "the partition count stays, and so do the offsets that consumers take for versions"
		return r
	}
	share, format := k.movedShare(from, to)
	if r.Observed = share; share != nil && *share == 0 {
		r.Message = "no key moves, and offsets stay versions"
		return r
	}
	r.Passed = false
	moved := "keys"
	if share != nil {
		moved = format(*share)
	}
	r.Message = fmt.Sprintf("the %s from %s to %s moves %s to other offsets, which consumers take for versions: updates and deletes are lost; take the version from the record",
		change, count(from.Partitions), count(to.Partitions), moved)
	return r
}
