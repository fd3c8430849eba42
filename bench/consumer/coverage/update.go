package coverage

import (
	"context"
	"encoding/json"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// An Update collects changes to a scope, which [Update.Write] stores together. If another member has changed the same
// note since the scope was read, that change can stand instead, so read the scope again to see the result.
type Update struct {
	scope *Scope
	notes map[string]dedup.Note
	isNew bool // The store does not list the scope yet.
}

// Update begins an update of the scope.
func (s *Scope) Update() *Update { return &Update{scope: s, notes: map[string]dedup.Note{}} }

// set gives a note a version above that which the scope has.
func (u *Update) set(name string, version int64, value any) {
	text, _ := json.Marshal(value) // The types of this package cannot fail.
	u.notes[name] = dedup.Note{Version: max(version, u.scope.versions[name]+1), Text: string(text)}
}

// SetTopic adds or changes a topic.
func (u *Update) SetTopic(name string, topic Topic) {
	u.set(topicNote+"/"+name, 0, topic)
	u.isNew = len(u.scope.Topics) == 0
}

// SetMark stores a mark, whose version must be above that in the scope.
func (u *Update) SetMark(p Partition, mark Mark) {
	name, _ := p.MarshalText()
	u.set(markNote+"/"+string(name), mark.Version, mark)
}

// SetGap replaces the scope's gap by one that includes it. Of two concurrent gaps, the later one stands.
func (u *Update) SetGap(gap Gap) {
	gap.Until = max(gap.Until, u.scope.Gap.Until)
	u.set(gapNote, int64(gap.Until), gap)
}

// SetFailover notes when the server's lineage was first seen. Of two concurrent notes, the first one stands.
func (u *Update) SetFailover(gap Gap) { u.set(failoverNote, 0, gap) }

// UseTTL notes that completions have had a TTL until a time. It does nothing for a TTL of 0, which means no expiry.
func (u *Update) UseTTL(ttl time.Duration, until dedup.Time) {
	name := ttlNote + "/" + ttl.String()
	if ttl > 0 && int64(until) > u.notes[name].Version {
		u.notes[name] = dedup.Note{Version: int64(until)}
	}
}

// LastUse returns when a consumer of the scope is last known to have had a TTL, or 0.
func (s *Scope) LastUse(ttl time.Duration) dedup.Time { return s.ttls[ttl] }

// IsEmpty reports whether the update changes nothing.
func (u *Update) IsEmpty() bool { return len(u.notes) == 0 }

// Write stores the changes. Its error is [dedup.ErrServerChanged] if the scope was read from another run of the server.
func (u *Update) Write(ctx context.Context) error {
	s := u.scope
	if u.IsEmpty() {
		return nil
	}
	if u.isNew { // first, because only a listed scope protects its topics against a renamed group
		if err := s.notebook.Write(ctx, scopesFolder, map[string]dedup.Note{s.Name: {Version: 1}}, s.Server); err != nil {
			return err
		}
	}
	return s.notebook.Write(ctx, folderOf(s.Name), u.notes, s.Server)
}
