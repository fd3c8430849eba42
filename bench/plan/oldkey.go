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

// An OldKey describes the record key that the producers use today, in a plan for another key. For example, the old key may be
// {customer}, and the new one {customer}:{order%8}. The plan [Today], the backlog and the time to drain it are then those of
// the old key. Every other plan has the new key, and [NewKey] is the plan that changes nothing else.
//
// It needs an existing topic whose keys may move, and no Demand.Base.
type OldKey struct {
	// Traffic has the same records as the traffic of the plan, but with the old key. It is required.
	Traffic *traffic.Traffic

	// Encoding says how the producers serialise the old key.
	Encoding partition.KeyEncoding

	// These are the shares, from 0 to 1, of the old keys and of all records that go to another partition under the new key, on
	// today's partition count. [bench.Runner.SetCost] calculates them.
	KeysMovedShare, RecordsMovedShare float64
}

// useOldKey gives the planner a second one for any old key in the caller's demand.
func (p *planner) useOldKey(topic partition.Topic, d Demand) (err error) {
	k := d.OldKey
	switch {
	case k == nil:
		return nil
	case cmp.Or(d.Partitions, topic.Partitions) == 0 || d.KeysMustStay() || d.Base != nil:
		return finding.Invalid("Demand.OldKey", "remove it", "needs an existing topic with plain hashing, whose keys may move")
	case !(0 <= min(k.KeysMovedShare, k.RecordsMovedShare) && max(k.KeysMovedShare, k.RecordsMovedShare) <= 1):
		return finding.Invalid("Demand.OldKey", "give shares from 0 to 1", "moves %v of the keys and %v of the records",
			k.KeysMovedShare, k.RecordsMovedShare)
	}
	topic.Encoding = k.Encoding
	if p.old, err = newPlanner(k.Traffic, topic, d); err != nil {
		return err
	}
	p.rollout.old = p.old.rollout
	return nil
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
	if len(p.old.traffic.Top) == 0 {
		return none
	}
	largest := p.old.traffic.Top[0].Key
	for key := range p.traffic.Table.Len() {
		if bytes.Equal(p.traffic.Table.Key(key), p.old.traffic.Table.Key(largest)) {
			return none
		}
	}
	return p.old.traffic.Table.Name(largest, p.old.traffic.Encoding)
}
