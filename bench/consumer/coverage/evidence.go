package coverage

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
)

// A StoreName stands for one scope of one store. It is a hash, because everybody may read commits, and the identity of
// a store encrypts the dedup keys in them. The name 0 stands for none.
type StoreName uint64

func nameOf(identity, scope string) StoreName {
	if identity == "" {
		return 0
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "store name\x00%s\x00%s", identity, scope))
	return StoreName(binary.BigEndian.Uint64(sum[:]))
}

// String returns the name as 16 hexadecimal digits.
func (n StoreName) String() string { return fmt.Sprintf("%016x", uint64(n)) }

// MarshalText returns the result of String.
func (n StoreName) MarshalText() ([]byte, error) { return []byte(n.String()), nil }

// UnmarshalText reads the result of String.
func (n *StoreName) UnmarshalText(text []byte) error {
	number, err := strconv.ParseUint(string(text), 16, 64)
	*n = StoreName(number)
	return err
}

// A Stamp is what a commit says about the store. It is zero after a reset of the offsets, and in the commits of other clients.
type Stamp struct {
	Store   StoreName `json:"store"`
	Version int64     `json:"version"` // of the last mark that the store has confirmed
	// Ahead means that the commit includes effects that came after that mark, because the store did not answer.
	Ahead  bool   `json:"-"`
	Rewind Rewind `json:"-"` // as in that mark
}

// Provisional is the stamp of a commit that a member has made while its store was down, for a partition that the group
// had not consumed. It has had no effect there, so the next member that reaches the store still finds a first start.
var Provisional = Stamp{Version: 1}

// A Commit is what a group has committed for a partition.
type Commit struct {
	Offset int64
	Stamp  Stamp
	// Consumed means that a consumer has made the commit after it has read records. A tool that sets offsets has not.
	Consumed bool
}

// Commits has the commits of a group. A partition without a commit has no entry.
type Commits map[Partition]Commit

// Evidence is what a partition says about the completeness of a store. A higher value is worse.
type Evidence uint8

const (
	// Intact means that the store has all writes for the partition, apart from those of its [Gap].
	Intact Evidence = iota
	// Pending means that there was a failover, and that only the partition's owner knows whether it has lost writes.
	Pending
	// Unproven means that there was a failover, and that nobody knows.
	Unproven
	// Behind means that the store lacks a mark that it has confirmed.
	Behind
	// Elsewhere means that the partition was processed with another store or scope.
	Elsewhere
)

// Cause says what may have happened to the store. It is empty for [Intact].
func (e Evidence) Cause() string {
	switch e {
	case Pending, Unproven:
		return "a failover may have lost the latest writes"
	case Behind:
		return "a failover or a restore has lost writes"
	case Elsewhere:
		return "the group has used another store"
	}
	return ""
}

// Compare returns the evidence of each partition of some topics that has a commit or a mark, unless that is [Intact].
// Read the commits before the scope, or a commit can seem to be ahead of the store.
func (s *Scope) Compare(topics []string, commits Commits) map[Partition]Evidence {
	found := map[Partition]Evidence{}
	consider := func(p Partition) {
		if evidence := s.compare(p, commits); evidence != Intact && slices.Contains(topics, p.Topic) {
			found[p] = evidence
		}
	}
	for p := range commits {
		consider(p)
	}
	for p := range s.Marks {
		consider(p)
	}
	return found
}

func (s *Scope) compare(p Partition, commits Commits) Evidence {
	commit, committed := commits[p]
	stamp := Stamp{Store: commit.Stamp.Store, Version: commit.Stamp.Version}
	topic, known := s.Topics[p.Topic]
	mark, marked := s.Marks[p]
	if !marked {
		mark.Lineage = topic.Lineage
	}
	switch counts := stamp.Store != 0 && s.Store != 0 && stamp != s.Gap.Stamps[p]; {
	case counts && stamp.Store != s.Store:
		return Elsewhere
	case counts && stamp.Version > mark.Version:
		return Behind
	case !known, mark.Lineage == s.Server.Lineage, s.IsOfThisServer(s.Gap):
		return Intact
	case !committed && mark.End == 0: // A partition has a commit before its first effect.
		return Intact
	case mark.Open:
		return Pending
	case counts: // The last owner has closed the mark after its effects, and a later one would have left a later stamp.
		return Intact
	}
	return Unproven
}

// IsOfThisServer reports whether a gap was noted since the last failover, so that it includes whatever that has lost.
func (s *Scope) IsOfThisServer(gap Gap) bool {
	return gap.Until != 0 && gap.Lineage == s.Server.Lineage
}
