package deploy

import (
	"errors"
	"time"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// Overflow diverts the excess of hot keys while their partition is overloaded. It cannot be combined with other
// placements. See [salting.Overflow] for the parameters.
type Overflow struct {
	KeyRate       float64 `json:"keyRate"`       // per second, for all producers together
	PartitionRate float64 `json:"partitionRate"` // per second, for all producers together
	DecaySeconds  float64 `json:"decaySeconds"`
	Producers     int     `json:"producers"`         // 0 means 1
	ByBytes       bool    `json:"byBytes,omitempty"` // the rates count the bytes of keys, values and headers
}

// overflow adds the plan's overflow routing to build.
func (p *Plan) overflow(seed uint64, build partition.Builder) (partition.Builder, error) {
	o := p.Overflow
	if o == nil {
		return build, nil
	}
	if p.placesOtherwise() {
		return nil, errors.New("plan: overflow cannot be combined with table, salted, isolated, twoChoices or " +
			"dedicated tenant partitions: remove one")
	}
	const limit = 1e9 // Longer times would not fit a Duration. The router rejects this one too.
	return salting.Overflow{
		KeyRate:       o.KeyRate,
		PartitionRate: o.PartitionRate,
		Decay:         time.Duration(min(o.DecaySeconds, limit) * 1e9),
		Producers:     o.Producers,
		ByBytes:       o.ByBytes,
		Seed:          seed,
	}.Builder(build), nil
}
