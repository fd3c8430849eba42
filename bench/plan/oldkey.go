package plan

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// An OldKey is the key that the producers use today, such as {customer} in a plan for {customer}:{order%8}.
// The plan [Today], the backlog and the drain are then those of the old key, and every other plan has the new key.
type OldKey struct {
	Traffic  *traffic.Traffic      // the same records as those of the plan; required
	Encoding partition.KeyEncoding // of the old key
	// These are the shares, from 0 to 1, of the old keys and of all records that the new key moves on today's count.
	// [bench.Runner.SetCost] calculates them.
	KeysMovedShare, RecordsMovedShare float64
}

// planner returns a planner for the old key, or nil if k is nil.
func (k *OldKey) planner(topic partition.Topic, d Demand) (*planner, error) {
	switch {
	case k == nil:
		return nil, nil
	case cmp.Or(d.Partitions, topic.Partitions) == 0 || d.KeysMustStay() || d.Base != nil:
		return nil, finding.Invalid("Demand.OldKey", "remove it", "needs an existing topic with plain hashing, whose keys may move")
	case !(0 <= min(k.KeysMovedShare, k.RecordsMovedShare) && max(k.KeysMovedShare, k.RecordsMovedShare) <= 1):
		return nil, finding.Invalid("Demand.OldKey", "give shares from 0 to 1", "moves %v of the keys and %v of the records",
			k.KeysMovedShare, k.RecordsMovedShare)
	}
	topic.Encoding = k.Encoding
	return newPlanner(k.Traffic, topic, d)
}

// present returns the planner for the key that the producers use today.
func (p *planner) present() *planner { return cmp.Or(p.old, p) }

// addOldKey adds today's plan under the old key. The same topic and group under the new key become a remedy.
func (p *planner) addOldKey(ctx context.Context, a *Advice) error {
	if p.old == nil {
		return nil
	}
	today := p.old.size(ctx, Today)
	if err := p.old.confirm(ctx, today, 0); err != nil {
		return err
	}
	a.Find(Today).Choice = NewKey
	a.Plans = slices.Insert(a.Plans, 1, p.old.proposal(today))
	a.Today.RetiredKey = p.retiredKey()
	return nil
}

// retiredKey returns the value for Baseline.RetiredKey.
func (p *planner) retiredKey() (none partition.Name) {
	if len(p.old.Top) == 0 {
		return none
	}
	largest := p.old.Top[0].Key
	for key := range p.Table.Len() {
		if bytes.Equal(p.Table.Key(key), p.old.Table.Key(largest)) {
			return none
		}
	}
	return p.old.Table.Name(largest, p.old.Encoding)
}
