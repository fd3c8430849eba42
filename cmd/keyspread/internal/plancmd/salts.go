package plancmd

import (
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// chooseSalts sets f.Salts for a salted plan with real keys. If any listed key takes no suffix, the plan gets no salts,
// because a part of the table would not give the planned load.
func (f *File) chooseSalts() {
	if f.Plan == nil || f.NeedsNames || f.Plans[0].Remedy() != plan.Salted {
		return
	}
	chosen := &steps.ChosenSalts{For: f.Hashing.Resized(f.Plan.Partitions)}
	for _, route := range f.Table {
		key, _ := route.Bytes() // The planner has written the table.
		salts, err := salting.ChooseSalts(chosen.For, key, route.Partitions)
		if err != nil {
			return
		}
		slices.Sort(salts)
		chosen.Keys = append(chosen.Keys, steps.KeySalts{Key: partition.KeyName(chosen.For.Encoding.Text(key)), Salts: salts})
	}
	f.Salts = chosen
}
