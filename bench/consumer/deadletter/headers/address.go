package headers

import (
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	addressPrefix     = "keyspread.replay.for."
	addressRecord     = addressPrefix + "record"
	addressGroup      = addressPrefix + "group"
	addressScope      = addressPrefix + "scope"
	addressRound      = addressPrefix + "round"
	addressShared     = addressPrefix + "all"
	addressNotApplied = addressPrefix + "not-applied"
)

// An Address says which consumer a replay is for. Its headers begin with keyspread.replay.for. and have text values:
//
//	record       the topic, a colon, and the checksum that [Reference] defines
//	group        the consumer group; empty if the dead letter has none
//	scope        the scope of its dedup keys; empty if it has none
//	round        Round; absent if that is 0
//	all          present if Shared
//	not-applied  NotApplied in Unix milliseconds; absent if that is zero
//
// Applications often copy the headers of their input to their output. So an address applies only to the topic, key
// and value that its first header names.
type Address struct {
	// Group is the consumer group that failed to process the record, and Scope is that of its dedup keys.
	Group, Scope string
	// Round is the round in which the replay runs; see package outcome. It is that of the dead letter, or the next one
	// if the dead letter has an unknown outcome and an operator has confirmed that the effect was not applied.
	Round int
	// Shared means that other groups must not skip the replay, as in a compacted topic, where it replaces the original.
	Shared bool
	// NotApplied is when an operator confirmed that the group has not applied the effect, or zero.
	NotApplied time.Time
}

// Names reports whether the replay is for the given consumer. A renamed group has its old name as its scope.
func (a Address) Names(group, scope string) bool {
	return a.Group == group || a.Group == scope || a.Scope == scope
}

// SetAddress replaces the address of a replay. Its topic, key and value must not change afterwards.
func SetAddress(r *kgo.Record, a Address) {
	r.Headers = without(r.Headers, addressPrefix)
	add := func(key, value string) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: key, Value: []byte(value)})
	}
	add(addressRecord, r.Topic+":"+checksum(r))
	add(addressGroup, a.Group)
	add(addressScope, a.Scope)
	if a.Round > 0 {
		add(addressRound, strconv.Itoa(a.Round))
	}
	if a.Shared {
		add(addressShared, "true")
	}
	if !a.NotApplied.IsZero() {
		add(addressNotApplied, strconv.FormatInt(a.NotApplied.UnixMilli(), 10))
	}
}

// AddressOf returns the address of a replay. It reports false if r has none, or has copied that of another record.
func AddressOf(r *kgo.Record) (Address, bool) {
	named := last(r.Headers, addressRecord)
	if named == nil || string(named) != r.Topic+":"+checksum(r) {
		return Address{}, false
	}
	a := Address{
		Group:  string(last(r.Headers, addressGroup)),
		Scope:  string(last(r.Headers, addressScope)),
		Shared: last(r.Headers, addressShared) != nil,
	}
	a.Round, _ = parseRound(r.Headers, addressRound) // An invalid round becomes 0, which passes no unknown outcome.
	if ms, err := strconv.ParseInt(string(last(r.Headers, addressNotApplied)), 10, 64); err == nil {
		a.NotApplied = time.UnixMilli(ms)
	}
	return a, true
}

// ReplayOf returns the ID of the dead letter that r replays, or "" if r is no replay.
func ReplayOf(r *kgo.Record) string { return string(last(r.Headers, replayID)) }
