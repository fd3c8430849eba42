package deploy

import (
	"errors"
	"slices"

	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
)

// PartitionsOf lists, for each of the encoded keys, the partitions that get equal parts of its records. The list is
// nil if the client spreads or rejects the key. It fails for an overflow plan, and if [Plan.Earlier] splits keys.
func (p *Plan) PartitionsOf(keys *keytable.Table) (_ [][]int, err error) {
	defer fault.Recover(&err)
	if p.Overflow != nil {
		return nil, errors.New("with overflow, a key has no fixed partitions: they depend on record order")
	}
	if e := p.Earlier; e != nil && (e.TwoChoices != nil || len(e.Salted) > 0) {
		return nil, errors.New("the plan has twoChoices or salted of an earlier release, which only a producer can run: plan again")
	}
	compiled, err := p.compile(0)
	if err != nil {
		return nil, err
	}
	placer := compiled.newPlacer(compiled.planned, p.Partitions)
	routes := make([][]int, keys.Len())
	for i := range keys.Len() {
		key := keys.Key(i)
		if !compiled.client.RuleOf(key).Decides() {
			continue
		}
		if listed, ok := compiled.indexOf(key); ok && len(p.Table) > 0 {
			routes[i] = slices.Clone(p.Table[listed].Partitions)
		} else {
			routes[i] = []int{placer.place(key, keys.Tenant(i), 0, 0)}
		}
	}
	return routes, nil
}
