package redrivecmd

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// Findings about a dead-letter topic.
const (
	// UnsafeTopic means that the topic's configuration can lose records. The Description is the error of
	// [consumer.CheckDeadLetterTopic].
	UnsafeTopic finding.Code = "unsafe-dead-letter-topic"
	// DeletedLetters means that the topic deleted up to Count unresolved records; see the field Expired of [Status].
	DeletedLetters finding.Code = "deleted-dead-letters"
	// ExpiringLetters means that retention.ms ends within two days for an unresolved record, or has ended. If the
	// dead letter only refers to its record, Subject can be the original topic, whose setting then applies.
	ExpiringLetters finding.Code = "expiring-dead-letters"
	// FullTopic means that a partition with unresolved records may have Value bytes within two days, which reaches the
	// Limit of retention.bytes.
	FullTopic finding.Code = "full-dead-letter-topic"
	// UnknownRetention means that the configuration of the dead-letter topic cannot be read, or that of the original
	// topic Subject, to which an unresolved dead letter only refers.
	UnknownRetention finding.Code = "unknown-retention"
	// UnknownFailureTime means that Count records do not say when they failed.
	UnknownFailureTime finding.Code = "unknown-failure-time"
	// UnsafeStore means that the Redis setting Subject has the value Other, which can lose a settlement. The
	// Description is the advice of [dedup.Risks].
	UnsafeStore finding.Code = "unsafe-store"
	// UnreadableHeaders means that Count unresolved records have headers of an unknown format, or invalid ones.
	UnreadableHeaders finding.Code = "unreadable-headers"
	// IdleGroup means that no member of the dead letters' group Other reads the original topic Subject.
	IdleGroup finding.Code = "idle-group"
	// UnverifiedStore means that the dedup store may be that of another consumer. It calls all Count records done, or a
	// lookup found none of the keys, of which Name is one. Without details, the dead letters do not name their store.
	UnverifiedStore finding.Code = "unverified-store"
	// BroadPolicy means that a policy approves records for their age alone, or has a long window of Duration.
	BroadPolicy finding.Code = "broad-policy"
	// UnmatchedPolicy means that no record has the service or class Subject. The Variant says which of the two Subject
	// is, and Other lists those in the journal.
	UnmatchedPolicy finding.Code = "unmatched-policy"
)

// The variants of [UnmatchedPolicy] are the fields of a policy.
const (
	unmatchedService finding.Variant = "service"
	unmatchedClass   finding.Variant = "class"
)

// longWindow is longer than most incidents.
const longWindow = 24 * time.Hour

// policyFindings returns the risks of a valid policy. They include a service or class that no record has, because a
// misspelled name would otherwise look like a finished redrive.
func policyFindings(q *journal.Queue, p *journal.Policy) (list []finding.Finding) {
	if p.OlderThan > 0 {
		return []finding.Finding{{Code: BroadPolicy}}
	}
	if window := time.Duration(p.To - p.From); window > longWindow {
		list = append(list, finding.Finding{Code: BroadPolicy, Duration: window})
	}
	services, classes := map[string]bool{}, map[string]bool{}
	for r := range q.All() {
		services[r.Failure.Service] = true
		classes[string(r.Failure.Class)] = true
	}
	checkName := func(field finding.Variant, name string, known map[string]bool) {
		if len(known) == 0 || known[name] {
			return
		}
		delete(known, "")
		names := strings.Join(slices.Sorted(maps.Keys(known)), ", ")
		list = append(list, finding.Finding{Code: UnmatchedPolicy, Variant: field, Subject: name, Other: names})
	}
	checkName(unmatchedService, p.Service, services)
	checkName(unmatchedClass, string(p.Class), classes)
	return list
}
