package dedupsize

import (
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/finding"
)

// Findings about a dedup store.
const (
	// ShortTTL means that the TTL does not cover the longest redelivery delay with a margin. Duration is the TTL that
	// would.
	ShortTTL finding.Code = "short-ttl"
	// SlowStore means that the store Subject cannot make Value claims per second. Limit is its measured rate.
	SlowStore finding.Code = "slow-store"
	// SharedKey means that Count messages were lost because another had the same key.
	SharedKey finding.Code = "shared-dedup-key"
	// ChangingKey means that Count messages were duplicated because their redelivery had another key.
	ChangingKey finding.Code = "changing-dedup-key"
	// DuplicatedInOutage means that Count messages were duplicated while the store was down.
	DuplicatedInOutage finding.Code = "duplicated-in-outage"
	// DuplicatedAfterOutage means that Count messages were duplicated because fail-open had not recorded them.
	DuplicatedAfterOutage finding.Code = "duplicated-after-outage"
	// DuplicatedAfterTTL means that Count messages were duplicated because their record had expired.
	DuplicatedAfterTTL finding.Code = "duplicated-after-ttl"
	// DuplicatedAfterFlush means that Count messages were duplicated because the hot tier lost its data.
	DuplicatedAfterFlush finding.Code = "duplicated-after-flush"
	// UnstableField means that the key has the field Subject, which a retry may change.
	UnstableField finding.Code = "unstable-dedup-field"
	// SharedField means that the key is only the field Subject, which different effects share.
	SharedField finding.Code = "shared-dedup-field"
)

// Findings returns the causes of lost and duplicated messages.
func (r Run) Findings() (list []finding.Finding) {
	add := func(code finding.Code, messages int64) {
		if messages > 0 {
			list = append(list, finding.Finding{Code: code, Count: messages})
		}
	}
	add(SharedKey, r.Lost)
	add(ChangingKey, r.Causes.KeyChanged)
	add(DuplicatedInOutage, r.Causes.DuringOutage)
	add(DuplicatedAfterOutage, r.Causes.AfterOutage)
	add(DuplicatedAfterTTL, r.Causes.Expired)
	add(DuplicatedAfterFlush, r.Causes.Flushed)

	// A run can be too small to show that a key is unsafe.
	fields, err := dedup.ParseFields(r.Setup.Key)
	if err != nil || r.Lost+r.Causes.KeyChanged > 0 {
		return list
	}
	for _, risk := range fields.Risks() {
		code := UnstableField
		if risk.Shared {
			code = SharedField
		}
		list = append(list, finding.Finding{Code: code, Subject: risk.Field})
	}
	return list
}
