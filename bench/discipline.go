package bench

import (
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
)

// quantumBytes is what is done in a turn where consumers' rates are in bytes.
const quantumBytes = 16 << 10

// configureConsumers sets how consumers take records.
func configureConsumers(c *sim.Config, s Strategy, at StreamInfo, stats *quotaStats, sizes bool) error {
	policy, ok := s.(TenantPolicy)
	if !ok {
		return nil
	}
	d, err := policy.Scheduling(at)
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
