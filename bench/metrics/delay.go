package metrics

// A Delay says who waits because of an overload. The busiest consumer cannot show that. For example, salts take a flood
// from 2,027% on one consumer to 194% on all twelve, and so from 9% of the users to all of them.
//
// These figures are about the "other keys", which are all keys except those that alone take a consumer thread above the
// target. Such a key is delayed if any of its records go to a consumer above 100%, or if its tenant exceeds a quota.
// Each figure is that of the period in which it is worst.
type Delay struct {
	// DelayedKeyShare is the fraction of the other keys that are delayed. It is nil if there are no other keys.
	DelayedKeyShare *float64 `json:"delayedKeyShare"`
	// DelayedTenants counts the tenants that have a delayed key, without the noisy ones. It is nil with fewer than two.
	DelayedTenants *int `json:"delayedTenants"`
	// OtherUtilisation is that of the busiest consumer that has any of the other keys, or nil if there are none.
	OtherUtilisation *float64 `json:"otherUtilisation"`
}

// Delays reports whether any of the other keys is known to be delayed.
func (d Delay) Delays() bool { return d.DelayedKeyShare != nil && *d.DelayedKeyShare > 0 }
