package dedupcmd

import "github.com/keyspread/keyspread/bench/finding"

// Findings about a dedup store.
const (
	// ShortTTL means that the TTL does not cover the longest redelivery delay with a margin. Duration is the TTL that
	// would.
	ShortTTL finding.Code = "short-ttl"
	// SharedKey means that different messages can have the same key. Count were lost, or the key is only the field
	// Subject, which different effects share.
	SharedKey finding.Code = "shared-dedup-key"
	// ChangingKey means that a redelivery can have another key. Count messages were duplicated, or the key has the
	// field Subject, which a retry may change.
	ChangingKey finding.Code = "changing-dedup-key"
	// DuplicatedInOutage means that fail-open duplicated Total messages: Count while the store was down, and the others
	// later, because they had not been recorded.
	DuplicatedInOutage finding.Code = "duplicated-in-outage"
	// ForgottenKey means that Total messages were duplicated because the hot tier no longer had their record. Count of
	// those records had expired, and the others were lost in a flush.
	ForgottenKey finding.Code = "forgotten-dedup-key"
)

// Findings returns the causes of lost and duplicated messages.
func (r Run) Findings() (list []finding.Finding) {
	c := r.Causes
	for _, f := range []finding.Finding{
		{Code: SharedKey, Count: r.Lost},
		{Code: ChangingKey, Count: c.KeyChanged},
		{Code: DuplicatedInOutage, Count: c.DuringOutage, Total: c.DuringOutage + c.AfterOutage},
		{Code: ForgottenKey, Count: c.Expired, Total: c.Expired + c.Flushed},
	} {
		if f.Count > 0 || f.Total > 0 {
			list = append(list, f)
		}
	}

	// A run can be too small to show that a key is unsafe.
	fields, err := ParseFields(r.Setup.Key)
	if err != nil || r.Lost+r.Causes.KeyChanged > 0 {
		return list
	}
	for _, risk := range fields.Risks() {
		code := ChangingKey
		if risk.Shared {
			code = SharedKey
		}
		list = append(list, finding.Finding{Code: code, Subject: risk.Field})
	}
	return list
}
