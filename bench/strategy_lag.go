package bench

import (
	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// LagChoices sends records of each key to the one of two partitions with less lag:
// see [salting.LagChoices].
type LagChoices struct {
	Every  Duration `json:"every,omitempty" positive:"true" jsonschema:"example=1s" jsonschema_description:"How far observations of the lag are apart. Default 1s."`
	Delay  Duration `json:"delay,omitempty" jsonschema:"example=5s" jsonschema_description:"How old an observation is when producers get it. Default 1s."`
	AddOwn bool     `json:"addOwn,omitempty" jsonschema_description:"Producers add what they have sent since. Default: they do not."`
}

const (
	defaultLagEvery = Duration(1e9)
	defaultLagDelay = Duration(1e9)
	// leastLagEvery keeps batches, which end at each observation, from being of one
	// record.
	leastLagEvery = Duration(1e6)
)

// Check implements config.Checker.
func (l *LagChoices) Check() (string, *config.Problem) {
	if l.Every < leastLagEvery {
		return "every", config.Problemf("write for example 1s", "%s is less than %s", l.Every, leastLagEvery)
	}
	return "", nil
}

// Builder implements Strategy.
func (l *LagChoices) Builder(at StreamFacts) (partition.Builder, error) {
	return salting.LagChoices{
		TwoChoices: salting.TwoChoices{Client: at.Client, Unkeyed: at.Unkeyed, Seed: at.Seed},
		Every:      int64(l.Every), Delay: int64(l.Delay), AddOwn: l.AddOwn,
	}.Builder(), nil
}

// forgets implements forgetful.
func (*LagChoices) forgets() string { return forgetsCounts }
