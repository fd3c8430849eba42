package traffic

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
)

// Traffic describes the users, arrival times, keys and sizes of a stream of records.
//
// Set exactly one of Users, Keys and Replay. Rate and Arrivals must be unset with Replay.
type Traffic struct {
	Duration time.Duration // up to [MaxDuration]; with Replay, 0 means the length of the trace
	Rate     float64       // mean records/s without hot keys, from [MinRate] to [MaxRate]
	Arrivals Arrivals      // default [Poisson]

	Users  Population          // synthetic users, named user-0, user-1, … by rank
	Keys   *partition.KeyTable // one user per key, weighted by records; null keys add to NullShare
	Replay *Replay

	Tenants Population // divides the users into tenant-0, …; overrides tenants from Keys or Replay
	Groups  Population // a second, independent division of the users
	Group   string     // prefix of group names; default "country"

	Key      Scope    // default ByUser
	Order    Scope    // ByUser, ByTenant or ByKey; default ByKey, or ByUser for session keys
	Sessions Sessions // required if Key is BySession

	Hot       []HotKey
	NullShare float64 // share of base records with a null key, 0 to 1
	Producers int     // each record comes from a random producer; default 1
	Sizes     Sizes   // default: sizes from Keys or Replay, if any

	// Findings are the doubts about this traffic. Every result that is computed from it repeats them.
	Findings []finding.Finding

	BatchSize int // maximum records per batch; default [DefaultBatchSize]; does not affect the records
}

// Limits of [Traffic].
const (
	MaxDuration      = 100 * 365 * 24 * time.Hour
	MinRate          = 1e-6 // records/s
	MaxRate          = 1e9  // records/s
	MaxProducers     = 1 << 20
	MaxBatchSize     = 1 << 20
	DefaultBatchSize = 4096
)

// A Population is a number of users, tenants or groups with a distribution of their weights.
type Population struct {
	Count        int
	Distribution Distribution // default [Uniform]
}

func (p Population) distribution() Distribution {
	if p.Distribution == nil {
		return Uniform{}
	}
	return p.Distribution
}

func (p Population) weights() ([]float64, error) {
	return KeySpace{p.distribution(), p.Count, 0}.Weights()
}

// A Scope is the unit by which records are keyed or ordered.
type Scope string

// Scopes, with example keys.
const (
	ByUser       Scope = "user"        // user-7
	BySession    Scope = "session"     // user-7/s3; see [Sessions]
	ByTenant     Scope = "tenant"      // tenant-2
	ByTenantUser Scope = "tenant+user" // tenant-2/user-7
	ByGroup      Scope = "group"       // country-5
	ByKey        Scope = "key"         // valid only for Traffic.Order
)

// Sessions sets the length of a session. A user's next record after a session ends starts a new
// one.
type Sessions struct{ Records int }

// A HotKey adds traffic to one key for an interval.
//
// Key names an existing key or user, or else creates a new one. If the key covers several users,
// as a tenant does, they share the extra records by weight.
type HotKey struct {
	Key  string
	Rate float64       // additional records/s, from MinRate to MaxRate
	From time.Duration // since the start of the run
	To   time.Duration // 0 means the end of the run
}

// A TrafficError reports an invalid field of a [Traffic].
type TrafficError struct {
	Field   string // scenario path, such as users.count or hot[0].from
	Problem string
	Fix     string
	Err     error // underlying error, if any
}

// Error returns one line with the field, problem and fix.
func (e *TrafficError) Error() string {
	text := e.Field + ": " + e.Problem
	if e.Fix != "" {
		text += "; " + e.Fix
	}
	return text
}

func (e *TrafficError) Unwrap() error { return e.Err }

// Validate returns a [*TrafficError] if a field is invalid. Only [Traffic.Open] checks the counts
// in a profile.
func (t Traffic) Validate() error {
	for _, check := range []func() *TrafficError{t.checkUsers, t.checkTime, t.checkKeys, t.checkHot, t.checkRecords} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func fieldError(field, fix, problem string, values ...any) *TrafficError {
	return &TrafficError{Field: field, Problem: fmt.Sprintf(problem, values...), Fix: fix}
}

func (t Traffic) checkUsers() *TrafficError {
	sources := 0
	for _, given := range []bool{t.Users != Population{}, t.Keys != nil, t.Replay != nil} {
		if given {
			sources++
		}
	}
	switch {
	case sources == 0:
		return fieldError("users", "use a value such as users: {count: 1000000, distribution: \"zipf:1.05\"}", "missing")
	case sources > 1:
		return fieldError("users", "keep one of users, a profile and a trace", "more than one source of users is set")
	case t.Users != Population{}:
		if err := t.Users.check("users", "1000000"); err != nil {
			return err
		}
	}
	for _, p := range []struct {
		field string
		Population
	}{{"tenants", t.Tenants}, {"groups", t.Groups}} {
		if p.Population != (Population{}) {
			if err := p.check(p.field, "200"); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p Population) check(field, example string) *TrafficError {
	if p.Count < 1 || p.Count > partition.MaxKeys {
		return fieldError(field+".count", "use a value such as "+example, "%d must be from 1 to %d", p.Count,
			partition.MaxKeys)
	}
	if _, problem, fix := p.distribution().validate(); problem != "" {
		return fieldError(field+".distribution", fix, "%s: %s", p.distribution(), problem)
	}
	return nil
}

func (t Traffic) checkTime() *TrafficError {
	if t.Replay != nil {
		return t.checkReplay()
	}
	switch {
	case t.Duration <= 0:
		return fieldError("duration", "use a value such as 10m", "%v must be above 0", t.Duration)
	case t.Duration > MaxDuration:
		return fieldError("duration", "use a value such as 10m", "%v is longer than 100 years", t.Duration)
	}
	if err := checkRate("rate", t.Rate); err != nil {
		return err
	}
	if records := t.Rate * t.Duration.Seconds(); records > MaxRecords {
		return fieldError("rate", "use a lower rate or a shorter duration",
			"%g records/s for %v are more than %d records", t.Rate, t.Duration, int64(MaxRecords))
	}
	if parameter, problem, fix := t.arrivals().validate(); problem != "" {
		return fieldError("arrivals."+parameter, fix, "%s", problem)
	}
	return nil
}

func checkRate(field string, rate float64) *TrafficError {
	switch {
	case !isFinite(rate):
		return fieldError(field, "use a value such as 50000/s", "%g is not a finite number", rate)
	case rate < MinRate:
		return fieldError(field, "use a value such as 50000/s", "%g records/s is below %g", rate, MinRate)
	case rate > MaxRate:
		return fieldError(field, "use a value such as 50000/s", "%g records/s is above %g", rate, MaxRate)
	}
	return nil
}

func (t Traffic) arrivals() Arrivals {
	if t.Arrivals == nil {
		return Poisson{}
	}
	return t.Arrivals
}

func (t Traffic) checkKeys() *TrafficError {
	switch t.key() {
	case ByUser:
	case BySession:
		if t.Sessions.Records < 0 {
			return fieldError("sessions", "use a value such as {records: 20}",
				"%d records must be at least 1", t.Sessions.Records)
		}
		if t.Sessions == (Sessions{}) {
			return fieldError("sessions", "use a value such as {records: 20}", "required for session keys")
		}
	case ByTenant, ByTenantUser:
		if !t.hasTenants() {
			return fieldError("tenants", "use a value such as tenants: {count: 200, distribution: \"zipf:1.2\"}",
				"required for keys that contain a tenant")
		}
	case ByGroup:
		if t.Groups.Count == 0 {
			return fieldError("groups", "use a value such as groups: {count: 30, distribution: \"zipf:1\"}",
				"required for group keys")
		}
	default:
		return fieldError("key", "write user, session, tenant, tenant+user or group", "%q is unknown", t.Key)
	}
	if t.Key != BySession && t.Sessions != (Sessions{}) {
		return fieldError("sessions", "write key: session, or remove sessions", "only allowed with session keys")
	}
	switch t.Order {
	case "", ByKey, ByUser:
	case ByTenant:
		if !t.hasTenants() {
			return fieldError("order", "use a value such as tenants: {count: 200, distribution: \"zipf:1.2\"}",
				"the traffic has no tenants")
		}
	default:
		return fieldError("order", "write key, user or tenant", "%q is unknown", t.Order)
	}
	return nil
}

func (t Traffic) key() Scope {
	return cmp.Or(t.Key, ByUser)
}

// order returns the scope whose records must stay in order, or ByKey if that scope matches the
// keys.
func (t Traffic) order() Scope {
	order := t.Order
	if order == "" && t.Key == BySession {
		order = ByUser
	}
	if order == "" || order == t.key() || order == ByUser && t.key() == ByTenantUser {
		return ByKey
	}
	return order
}

func (t Traffic) hasTenants() bool {
	return t.Tenants.Count > 0 || t.Keys != nil && hasTenants(t.Keys) || t.Replay != nil &&
		t.Replay.Trace.tenant != nil
}

func hasTenants(table *partition.KeyTable) bool {
	for i := range table.Len() {
		if table.Tenant(i) != "" {
			return true
		}
	}
	return false
}

func (t Traffic) checkHot() *TrafficError {
	duration := t.Length()
	for i, h := range t.Hot {
		field := func(name string) string { return fmt.Sprintf("hot[%d].%s", i, name) }
		switch {
		case h.Key == "":
			return fieldError(field("key"), "use a value such as user-8831", "must not be empty")
		case h.From < 0:
			return fieldError(field("from"), "use a value such as 1m", "%v is before the start", h.From)
		case h.From >= duration:
			return fieldError(field("from"), fmt.Sprintf("use a time before %v", duration),
				"%v is not within the run, which lasts %v", h.From, duration)
		case h.To > duration:
			return fieldError(field("to"), fmt.Sprintf("use a time up to %v, or omit it to run until the end", duration),
				"%v is after the run, which lasts %v", h.To, duration)
		case h.To != 0 && h.To <= h.From:
			return fieldError(field("to"), fmt.Sprintf("use a time after %v", h.From), "%v is not after from, %v", h.To, h.From)
		}
		if err := checkRate(field("rate"), h.Rate); err != nil {
			return err
		}
		if records := h.Rate * duration.Seconds(); records > MaxRecords {
			return fieldError(field("rate"), "use a lower rate", "%g records/s for %v may be more than %d records", h.Rate,
				duration, int64(MaxRecords))
		}
	}
	return nil
}

func (t Traffic) checkRecords() *TrafficError {
	switch {
	case !(t.NullShare >= 0 && t.NullShare <= 1):
		return fieldError("nullShare", "use a value such as 0.1", "%g must be from 0 to 1", t.NullShare)
	case t.Producers < 0 || t.Producers > MaxProducers:
		return fieldError("producers", "use a value such as 5", "%d must be from 1 to %d", t.Producers, MaxProducers)
	case t.BatchSize < 0 || t.BatchSize > MaxBatchSize:
		return fieldError("batchSize", fmt.Sprintf("use a value such as %d", DefaultBatchSize),
			"%d must be from 1 to %d", t.BatchSize, MaxBatchSize)
	}
	if t.Sizes != nil {
		if parameter, problem, fix := t.Sizes.validate(); problem != "" {
			return fieldError("bytes."+parameter, fix, "%s", problem)
		}
	}
	return nil
}

// FindingsOn returns the findings that belong in a simulated result for this traffic on the given topic.
func (t *Traffic) FindingsOn(topic partition.Topic) []finding.Finding {
	return slices.Clone(t.Findings)
}
