package redrive

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/finding"
)

// Findings about a dead-letter topic.
const (
	// HiddenOffsets means that an open transaction hides the last Count offsets.
	HiddenOffsets finding.Code = "hidden-dead-letters"
	// UnsafeTopic means that the topic's configuration can lose records. Subject is the error of
	// [consumer.CheckDeadLetterTopic].
	UnsafeTopic finding.Code = "unsafe-dead-letter-topic"
	// DeletedUnseen means that the topic deleted up to Count records that the journal does not have.
	DeletedUnseen finding.Code = "deleted-unseen"
	// DeletedBeforeReplay means that the topic deleted Count unresolved records.
	DeletedBeforeReplay finding.Code = "deleted-before-replay"
	// UnknownFailureTime means that Count records do not say when they failed.
	UnknownFailureTime finding.Code = "unknown-failure-time"
	// UnsafeStore means that a setting of Redis can lose dedup records. Subject is the setting with its value, and
	// Other the advice of [dedup.Risks].
	UnsafeStore finding.Code = "unsafe-store"
	// UnreadableHeaders means that Count unresolved records have headers of an unknown format, or invalid ones.
	UnreadableHeaders finding.Code = "unreadable-headers"
	// OtherGroups means that the groups that Other lists also read the original topic Subject.
	OtherGroups finding.Code = "other-groups"
	// UnnamedGroup is like OtherGroups, but one of the groups may be that of the dead letters.
	UnnamedGroup finding.Code = "unnamed-group"
	// IdleGroup means that no member of the dead letters' group Other reads the original topic Subject.
	IdleGroup finding.Code = "idle-group"
	// UnverifiedStore means that the dead letters do not name their dedup store.
	UnverifiedStore finding.Code = "unverified-store"
	// AllDone means that the store calls every record done, as the store of another consumer might.
	AllDone finding.Code = "all-done"
	// NoneDone means that a lookup found none of the keys, of which Name is one.
	NoneDone finding.Code = "none-done"
	// SelectsByAge means that a policy approves records for their age alone.
	SelectsByAge finding.Code = "selects-by-age"
	// LongWindow means that a policy for the service Subject has a window of Duration.
	LongWindow finding.Code = "long-window"
	// UnknownService means that no record has the policy's service Subject. Other lists those of the journal.
	UnknownService finding.Code = "unknown-service"
	// UnknownClass means that no record has the policy's class Subject. Other lists those of the journal.
	UnknownClass finding.Code = "unknown-class"
)

// longWindow is longer than most incidents.
const longWindow = 24 * time.Hour

// policyFindings returns the risks of a valid policy. They include a service or class that no record has, because a
// misspelled name would otherwise look like a finished redrive.
func policyFindings(q *deadletter.Queue, p *deadletter.Policy) (list []finding.Finding) {
	if p.OlderThan > 0 {
		return []finding.Finding{{Code: SelectsByAge}}
	}
	if window := time.Duration(p.To - p.From); window > longWindow {
		list = append(list, finding.Finding{Code: LongWindow, Subject: p.Service, Duration: window})
	}
	services, classes := map[string]bool{}, map[string]bool{}
	for r := range q.All() {
		services[r.Failure.Service] = true
		classes[string(r.Failure.Class)] = true
	}
	checkName := func(code finding.Code, name string, known map[string]bool) {
		if len(known) == 0 || known[name] {
			return
		}
		delete(known, "")
		names := cmp.Or(strings.Join(slices.Sorted(maps.Keys(known)), ", "), "none")
		list = append(list, finding.Finding{Code: code, Subject: name, Other: names})
	}
	checkName(UnknownService, p.Service, services)
	checkName(UnknownClass, string(p.Class), classes)
	return list
}
