package deploy

import (
	"time"

	"github.com/keyspread/keyspread/salting"
)

// Overflow diverts the excess of hot keys while their partition is overloaded. See
// [salting.Overflow] for the parameters.
type Overflow struct {
	KeyRate       float64 `json:"keyRate"`       // per second, for all producers together
	PartitionRate float64 `json:"partitionRate"` // per second, for all producers together
	DecaySeconds  float64 `json:"decaySeconds"`
	Producers     int     `json:"producers"`         // 0 means 1
	ByBytes       bool    `json:"byBytes,omitempty"` // the rates count the bytes of keys, values and headers
}

func (o *Overflow) router(seed uint64) salting.Overflow {
	const limit = 1e9 // Longer times would not fit a Duration. The router rejects this one too.
	return salting.Overflow{
		KeyRate:       o.KeyRate,
		PartitionRate: o.PartitionRate,
		Decay:         time.Duration(min(o.DecaySeconds, limit) * 1e9),
		Producers:     o.Producers,
		ByBytes:       o.ByBytes,
		Seed:          seed,
	}
}
