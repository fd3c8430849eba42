package coverage

import (
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A Record is a record whose ID the store does not hold.
type Record struct {
	Partition
	// Offset is -1 for a dead letter or a replay, whose place in the topic says nothing about its event.
	Offset int64
	// Origin is when the event was first produced, or when an operator confirmed that it was not applied. It is 0 if
	// that is unknown.
	Origin dedup.Time
}

// Earliest returns the first moment at which the scope can have processed a record, or 0 if that is unknown.
// So a first start covers its whole backlog.
func (s *Scope) Earliest(r Record) dedup.Time { return max(r.Origin, s.Topics[r.Topic].Started) }

// maxAhead is how far a broker lets a timestamp be ahead, by the default of message.timestamp.after.max.ms. Without such
// a limit, the offsets of a gap would also apply to a topic that is created again.
const maxAhead = time.Hour

// Lost returns an error if the store may have lost the ID of a record. The error wraps [dedup.ErrUnknownOutcome].
func (s *Scope) Lost(r Record) error {
	if s.Gap.Until == 0 && s.Server.Lost == 0 && s.Server.Promoted == 0 { // This runs for every new record.
		return nil
	}
	topic, known := s.Topics[r.Topic]
	earliest := max(r.Origin, topic.Started)
	// The server knows its start only to the second, but a first start on that very server came later.
	startedHere := topic.Started != 0 && topic.Lineage == s.Server.Lineage && s.Server.Lost != dedup.MaxTime
	wasInTopic := 0 <= r.Offset && r.Offset < s.Gap.Ends[r.Partition] && earliest < s.Gap.Until.Add(maxAhead)
	switch {
	case earliest < s.Server.Lost && !startedHere:
		return Uncovered(s.Server.Cause)
	case earliest < s.Gap.Until || wasInTopic:
		return Uncovered(fmt.Sprintf("%s, so the store knows only the records produced since %s", s.Gap.Cause, format(s.Gap.Until)))
	case earliest < s.Server.Promoted && !known: // With notes, the marks tell whether the failover has lost anything.
		return Uncovered(Unproven.Cause())
	}
	return nil
}

// Expired returns an error if the ID of a record may have expired, under the given TTL or under one that the scope has had
// since the record's origin. A TTL of 0 means no expiry. The error wraps [dedup.ErrUnknownOutcome].
func (s *Scope) Expired(r Record, ttl time.Duration) error {
	earliest := s.Earliest(r)
	for earlier, until := range s.ttls {
		if earliest <= until && (ttl == 0 || earlier < ttl) {
			ttl = earlier
		}
	}
	switch {
	case ttl == 0:
		return nil
	case earliest == 0:
		return Uncovered("the store's IDs expire, and the age of the record is unknown")
	case dedup.Expired(earliest.Add(ttl), s.Now()):
		return Uncovered(fmt.Sprintf("the record is older than the TTL of %s that its ID would have had", ttl))
	}
	return nil
}

// MayHaveSeen reports whether a record may have been processed so long ago that its ID has expired, by its partition's mark.
func (s *Scope) MayHaveSeen(mark *Mark, offset int64) bool {
	return offset < mark.Seen || offset < mark.Crash.End && s.Now() >= mark.Crash.Overdue
}

// Uncovered is the reason why a store does not cover a record.
type Uncovered string

func (u Uncovered) Error() string { return dedup.ErrUnknownOutcome.Error() + ": " + string(u) }

// Unwrap returns [dedup.ErrUnknownOutcome].
func (Uncovered) Unwrap() error { return dedup.ErrUnknownOutcome }

func format(t dedup.Time) string { return time.Unix(0, int64(t)).UTC().Format(time.RFC3339) }

// Tag returns the tag for the completions of a topic. It is empty for a topic with which the scope began alone, so a
// consumer of one topic stores nothing but its IDs.
func (s *Scope) Tag(topic string) outcome.Tag {
	if s.Topics[topic].Untagged {
		return ""
	}
	return outcome.TagOf(topic)
}

// CompletedElsewhere reports whether a completion with a tag was made for a record of another topic than the given one,
// and returns that topic if it is known. A completion that is older than the notes counts as one of the given topic.
func (s *Scope) CompletedElsewhere(topic string, tag outcome.Tag) (other string, elsewhere bool) {
	if tag == "" && (s.Topics[topic].Untagged || s.Topics[topic].Adopted) || tag == outcome.TagOf(topic) {
		return "", false
	}
	for name := range s.Topics {
		if s.Tag(name) == tag || outcome.TagOf(name) == tag {
			return name, true
		}
	}
	return "", tag != ""
}
