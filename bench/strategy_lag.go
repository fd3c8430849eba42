package bench

import (
	"time"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// LagChoices sends records of each key to the one of two partitions with less lag:
// see [salting.LagChoices].
type LagChoices struct {
	Every  units.Duration  `json:"every,omitempty" positive:"true" jsonschema:"example=1s" jsonschema_description:"How far observations of the lag are apart. Default 1s."`
	Delay  *units.Duration `json:"delay,omitempty" jsonschema:"example=5s" jsonschema_description:"How old an observation is when producers get it. Default 1s."`
	AddOwn bool            `json:"addOwn,omitempty" jsonschema_description:"Producers add what they have sent since. Default: they do not."`
}

const defaultLagInterval = units.Duration(time.Second)

// minLagInterval keeps the simulation fast, because every lag sample ends a batch of records.
const minLagInterval = units.Duration(time.Millisecond)

// Check implements config.Checker.
func (l *LagChoices) Check() (string, *config.Problem) {
	if l.Every < minLagInterval {
		return "every", config.Problemf("write for example 1s", "%s is less than %s", l.Every, minLagInterval)
	}
	return "", nil
}

// Builder implements Strategy.
func (l *LagChoices) Builder(at StreamInfo) (partition.Builder, error) {
	return salting.LagChoices{
		TwoChoices: salting.TwoChoices{Client: at.Client, Unkeyed: at.Unkeyed, Seed: at.Seed},
		Every:      int64(l.Every), Delay: int64(*l.Delay), AddOwn: l.AddOwn,
	}.Builder(), nil
}

// CountsLoad implements LoadCounting.
func (*LagChoices) CountsLoad() {}
