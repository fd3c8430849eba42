package bench

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// A Disciplined strategy also says which of the records that wait consumers take, and from
// when on.
type Disciplined interface {
	// Scheduling returns the zero value if records are taken in the order in which they
	// arrive.
	Scheduling(StreamInfo) (Scheduling, error)
}

// A Scheduling says in which order a consumer takes its queue.
type Scheduling struct {
	// FairQueue are those of tenants. Costs are times in ns; a Quantum of 0 is that of a mean
	// record.
	FairQueue *fairqueue.Options
	// Quota returns what a consumer has for a quota of each tenant; it rejects nothing.
	Quota func() (*Admission, error)
}

// A TenantWeight is how much of a consumer some tenants get.
type TenantWeight struct {
	TenantSelection
	Weight int `json:"weight" jsonschema:"minimum=1,maximum=1000000,example=4" jsonschema_description:"How many times the time of others a consumer has for each of these tenants."`
}

// quantumBytes is what is done in a turn where consumers' rates are in bytes.
const quantumBytes = 16 << 10

// configureConsumers sets how consumers take records.
func configureConsumers(c *sim.Config, s Strategy, at StreamInfo, stats *quotaStats, sizes bool) error {
	disciplined, ok := s.(Disciplined)
	if !ok {
		return nil
	}
	d, err := disciplined.Scheduling(at)
	if err != nil {
		return err
	}
	if c.Fair = d.FairQueue; c.Fair != nil && c.Fair.Quantum == 0 {
		turn := c.Service.Mean()
		if c.Service.PerByte {
			turn *= quantumBytes
		}
		c.Fair.Quantum = max(1, int64(turn))
	}
	if d.Quota == nil {
		return nil
	}
	first, err := d.Quota()
	if err != nil {
		return err
	}
	if first.Bytes && !sizes {
		return errNoSizes
	}
	c.Intake = &sim.Intake{Bytes: first.Bytes, Quota: func() tenancy.Admission {
		a, _ := d.Quota() // as the first one, which was in range
		return &consumerQuota{a.Admission, stats, at.Tenants.Unnamed()}
	}}
	return nil
}

// An consumerQuota counts what consumers take in later than it arrives.
type consumerQuota struct {
	tenancy.Admission
	quotaStats *quotaStats
	unnamed    int32 // tenant without a name, who has no quota
}

// Admit implements tenancy.Admission.
func (i *consumerQuota) Admit(tenant int32, now, units int64) (at int64, ok bool) {
	if tenant == i.unnamed {
		return now, true
	}
	if at, ok = i.Admission.Admit(tenant, now, units); at != now {
		i.quotaStats.count(tenant, now, at, ok)
	}
	return at, ok
}

// fairQueueOptions returns turns in which all tenants have weight 1 but some.
func fairQueueOptions(f *TenantInfo, weights []TenantWeight) (*fairqueue.Options, error) {
	of, local := slices.Repeat([]int32{tenancy.Shared}, len(f.Names)), map[int32]int64{}
	for i, w := range weights {
		selected, err := w.find(f, of)
		if err != nil {
			return nil, fmt.Errorf("weights[%d]: %w", i, err)
		}
		for _, tenant := range selected {
			of[tenant], local[tenant] = int32(i), int64(w.Weight)
		}
	}
	return &fairqueue.Options{Weight: func(tenant int32) int64 { return max(1, local[tenant]) }}, nil
}

// mayReorder reports whether records of a key may be done in another order than they arrive:
// on several partitions, or in the turns of several tenants.
func (c *trial) mayReorder(router partition.Router, key int) bool {
	if c.fair && c.stream.tenants != nil {
		if _, one := c.stream.tenants.Owner(key); !one {
			return true
		}
	}
	return partition.SplitsKey(router, key)
}
