package workload

import (
	"cmp"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// Traffic describes a stream of records over time: whose records they are, when
// they come, what their key is and how large they are. [Traffic.Open] makes the
// records.
//
// Users come from one of three places: Users draws synthetic ones, Profile has
// the keys and shares of a key list or a scan, Replay has records with their
// times, so that Rate and Arrivals do not apply.
type Traffic struct {
	Duration time.Duration // of the run, above 0 to [MaxDuration]; with Replay 0 means as long as that lasts
	Rate     float64       // records/s of all users together on average, [MinRate] to [MaxRate]; hot keys come on top
	Arrivals Arrivals      // nil: [Poisson]

	Users   Population          // named user-0, user-1, … in the order of their rank
	Profile *partition.KeyTable // each key is a user whose weight is its records; a null key adds to NullShare; hidden keys cannot be made hot
	Replay  *Replay

	Tenants Population // named tenant-0, …; the law is of their shares of the users. None: those of Profile or Replay, if they have any
	Groups  Population // what users have in common besides, such as a country; the law is of their shares of the users
	Group   string     // what a group is called, before its number; empty: country

	Key      Scope    // what the key of a record is; empty: ByUser
	Order    Scope    // whose records must keep their order: ByUser, ByTenant, or ByKey; empty: ByKey, but ByUser for sessions
	Sessions Sessions // how long sessions last, if Key is BySession

	Hot       []HotKey // keys that come and go
	NullShare float64  // share of the records that are sent without a key, 0 to 1; those of hot keys are not
	Producers int      // independent producers, of which each record is sent by any; 0: one
	Sizes     Sizes    // of records; nil: those of Profile (the mean of the key) or Replay, else unknown

	BatchSize int // records in a [partition.Batch] at most; 0: [DefaultBatchSize]. It changes no record
}

// Limits of [Traffic].
const (
	MaxDuration      = 100 * 365 * 24 * time.Hour
	MinRate          = 1e-6 // records/s: one in eleven days
	MaxRate          = 1e9  // records/s: one in a nanosecond
	MaxProducers     = 1 << 20
	MaxBatchSize     = 1 << 20
	DefaultBatchSize = 4096
)

// A Population is a number of users, tenants or groups and the law of how
// unequal they are. A Count of 0 is none.
type Population struct {
	Count        int
	Distribution Distribution // nil: [Uniform]
}

func (p Population) law() Distribution {
	if p.Distribution == nil {
		return Uniform{}
	}
	return p.Distribution
}

// weights returns the shares, in rank order.
func (p Population) weights() ([]float64, error) {
	return KeySpace{p.law(), p.Count, 0}.Weights()
}

// A Scope is what a key, or an order, is of.
type Scope string

// The scopes.
const (
	ByUser       Scope = "user"        // user-7
	BySession    Scope = "session"     // user-7/s3, from 0: see [Sessions]
	ByTenant     Scope = "tenant"      // tenant-2
	ByTenantUser Scope = "tenant+user" // tenant-2/user-7
	ByGroup      Scope = "group"       // country-5
	ByKey        Scope = "key"         // only of an order
)

// Sessions of a user follow each other: one begins with the first record that
// finds none, and ends after a time or a number of records.
type Sessions struct {
	Duration time.Duration // since the first record; 0: any
	Records  int           // 0: any; one of the two must be given
}

// A HotKey is a key that comes and goes.
//
// The key is one of the run's, such as tenant-2 where keys are tenants, or a
// user. Another name becomes one more key, with a user of its own. Where the key
// stands for many users, the records are theirs in proportion to their weights.
type HotKey struct {
	Key  string
	Rate float64       // records/s on top of what the key has anyhow, MinRate to MaxRate
	From time.Duration // since the start of the run
	To   time.Duration // after From, not after the end; 0: the end
}

// A TrafficError says what is wrong with a [Traffic], where, and what to write
// instead.
type TrafficError struct {
	Field   string // as in a scenario: rate, users.count, hot[0].from
	Problem string
	Fix     string
	Err     error // below, if there is one
}

// Error returns one line, such as
//
//	rate: 0 records/s are below 1e-06; write for example 50000/s
func (e *TrafficError) Error() string {
	text := e.Field + ": " + e.Problem
	if e.Fix != "" {
		text += "; " + e.Fix
	}
	return text
}

func (e *TrafficError) Unwrap() error { return e.Err }

// Validate returns a [*TrafficError] if the parameters make no traffic. What
// depends on the data of a profile or trace, [Traffic.Open] finds.
func (t Traffic) Validate() error {
	for _, check := range []func() *TrafficError{t.checkUsers, t.checkTime, t.checkKeys, t.checkHot, t.checkRecords} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// wrongField returns a TrafficError.
func wrongField(field, fix, problem string, values ...any) *TrafficError {
	return &TrafficError{Field: field, Problem: fmt.Sprintf(problem, values...), Fix: fix}
}

func (t Traffic) checkUsers() *TrafficError {
	places := 0
	for _, given := range []bool{t.Users != Population{}, t.Profile != nil, t.Replay != nil} {
		if given {
			places++
		}
	}
	switch {
	case places == 0:
		return wrongField("users", "write for example users: {count: 1000000, distribution: \"zipf:1.05\"}", "none are given")
	case places > 1:
		return wrongField("users", "keep one of users, a profile and a trace", "they are given more than once")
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

// check returns what is wrong with a population that is given.
func (p Population) check(field, example string) *TrafficError {
	if p.Count < 1 || p.Count > partition.MaxKeys {
		return wrongField(field+".count", "write for example "+example, "%d is not from 1 to %d", p.Count, partition.MaxKeys)
	}
	if _, what, fix := p.law().problem(); what != "" {
		return wrongField(field+".distribution", fix, "%s: %s", p.law(), what)
	}
	return nil
}

func (t Traffic) checkTime() *TrafficError {
	if t.Replay != nil {
		return t.checkReplay()
	}
	switch {
	case t.Duration <= 0:
		return wrongField("duration", "write for example 10m", "%v is not above 0", t.Duration)
	case t.Duration > MaxDuration:
		return wrongField("duration", "write for example 10m", "%v is longer than 100 years", t.Duration)
	}
	if err := checkRate("rate", t.Rate); err != nil {
		return err
	}
	if records := t.Rate * t.Duration.Seconds(); records > MaxRecords {
		return wrongField("rate", "write a lower rate or a shorter duration", "%g records/s for %v are more than %d records", t.Rate, t.Duration, int64(MaxRecords))
	}
	if parameter, what, fix := t.arrivals().problem(int64(t.Duration)); what != "" {
		return wrongField("arrivals."+parameter, fix, "%s", what)
	}
	return nil
}

func checkRate(field string, rate float64) *TrafficError {
	switch {
	case !isFinite(rate):
		return wrongField(field, "write for example 50000/s", "%g is not a finite number", rate)
	case rate < MinRate:
		return wrongField(field, "write for example 50000/s", "%g records/s are below %g", rate, MinRate)
	case rate > MaxRate:
		return wrongField(field, "write for example 50000/s", "%g records/s are above %g", rate, MaxRate)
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
		if t.Sessions.Duration < 0 || t.Sessions.Records < 0 {
			return wrongField("sessions", "write for example {duration: 30m} or {records: 20}", "%v and %d records: neither may be negative", t.Sessions.Duration, t.Sessions.Records)
		}
		if t.Sessions == (Sessions{}) {
			return wrongField("sessions", "write for example {duration: 30m} or {records: 20}", "keys are sessions, and it is not said how long they last")
		}
	case ByTenant, ByTenantUser:
		if !t.hasTenants() {
			return wrongField("tenants", "write for example tenants: {count: 200, distribution: \"zipf:1.2\"}", "keys have a tenant in them, and there are none")
		}
	case ByGroup:
		if t.Groups.Count == 0 {
			return wrongField("groups", "write for example groups: {count: 30, distribution: \"zipf:1\"}", "keys are groups, and there are none")
		}
	default:
		return wrongField("key", "write user, session, tenant, tenant+user or group", "%q is unknown", t.Key)
	}
	if t.Profile != nil && t.Profile.Hidden() != nil {
		if key := t.key(); key == BySession || key == ByTenantUser {
			return wrongField("key", "write key: user, tenant or group, or take a profile that is not redacted", "the names of users are hidden, and keys by %s are made of them", key)
		}
		if len(t.Hot) > 0 {
			return wrongField("hot[0].key", "leave the hot keys out, or take a profile that is not redacted", "the keys of the profile are hidden")
		}
	}
	if t.Key != BySession && t.Sessions != (Sessions{}) {
		return wrongField("sessions", "write key: session, or leave the sessions out", "keys are not sessions")
	}
	switch t.Order {
	case "", ByKey, ByUser:
	case ByTenant:
		if !t.hasTenants() {
			return wrongField("order", "write for example tenants: {count: 200, distribution: \"zipf:1.2\"}", "there are no tenants")
		}
	default:
		return wrongField("order", "write key, user or tenant", "%q is unknown", t.Order)
	}
	return nil
}

// key returns what keys are.
func (t Traffic) key() Scope {
	return cmp.Or(t.Key, ByUser)
}

// order returns whose order matters, ByKey if it is the key's.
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
	return t.Tenants.Count > 0 || t.Profile != nil && hasTenants(t.Profile) || t.Replay != nil && t.Replay.Trace.tenant != nil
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
			return wrongField(field("key"), "write for example user-8831", "it is empty")
		case h.From < 0:
			return wrongField(field("from"), "write for example 1m", "%v is before the start", h.From)
		case h.From >= duration:
			return wrongField(field("from"), fmt.Sprintf("write a time before %v", duration), "%v is not within the run, which lasts %v", h.From, duration)
		case h.To > duration:
			return wrongField(field("to"), fmt.Sprintf("write a time up to %v, or leave it out for the end", duration), "%v is after the run, which lasts %v", h.To, duration)
		case h.To != 0 && h.To <= h.From:
			return wrongField(field("to"), fmt.Sprintf("write a time after %v", h.From), "%v is not after from, %v", h.To, h.From)
		}
		if err := checkRate(field("rate"), h.Rate); err != nil {
			return err
		}
		if records := h.Rate * duration.Seconds(); records > MaxRecords {
			return wrongField(field("rate"), "write a lower rate", "%g records/s for %v may be more than %d records", h.Rate, duration, int64(MaxRecords))
		}
	}
	return nil
}

func (t Traffic) checkRecords() *TrafficError {
	switch {
	case !(t.NullShare >= 0 && t.NullShare <= 1):
		return wrongField("nullShare", "write for example 0.1", "%g is not from 0 to 1", t.NullShare)
	case t.Producers < 0 || t.Producers > MaxProducers:
		return wrongField("producers", "write for example 5", "%d is not from 1 to %d", t.Producers, MaxProducers)
	case t.BatchSize < 0 || t.BatchSize > MaxBatchSize:
		return wrongField("batchSize", fmt.Sprintf("write for example %d", DefaultBatchSize), "%d is not from 1 to %d", t.BatchSize, MaxBatchSize)
	}
	if t.Sizes != nil {
		if parameter, what, fix := t.Sizes.problem(); what != "" {
			return wrongField("bytes."+parameter, fix, "%s", what)
		}
	}
	return nil
}
