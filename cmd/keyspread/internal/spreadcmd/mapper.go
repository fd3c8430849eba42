package spreadcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A keyPlacement is the partition of one key for one client and partition count.
type keyPlacement struct {
	partition.KeyText
	Client     string `json:"client"`
	Partitions int    `json:"partitions"`
	// Unit is the system's word for a partition, such as "shard".
	Unit string `json:"unit"`
	// Partition is nil if the key does not determine the partition. Reason then explains why.
	Partition *int `json:"partition"`
	// Hash is the client's hash value, for comparison with the client's own code.
	Hash   string `json:"raw,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// String returns the partition number, or the reason why there is none.
func (p keyPlacement) String() string {
	if p.Partition == nil {
		return "(" + p.Reason + ")"
	}
	return strconv.Itoa(*p.Partition)
}

// A mapper places keys one at a time and counts how often the clients agree. Set at least one client
// and one partition count before the first call of place.
type mapper struct {
	assumptions []finding.Assumption

	clients    []*partition.Client
	partitions []int
	encoding   partition.KeyEncoding
	// hashes makes place report hash values. Short keys can be recovered from their hashes.
	hashes bool

	agreements []agreement         // in the order of place's result
	unplaced   map[[2]string]int64 // number of keys by client and reason
}

// An agreement counts the keys that one client places as the first client does, at one partition count.
type agreement struct{ same, total int64 }

// place returns the placements of an encoded key, ordered by client and then by partition count.
// The name labels the placements.
func (m *mapper) place(name partition.Name, key []byte) (placements []keyPlacement) {
	if m.agreements == nil {
		m.agreements = make([]agreement, len(m.clients)*len(m.partitions))
		m.unplaced = map[[2]string]int64{}
	}
	for _, client := range m.clients {
		digest, rule := client.Digest(key)
		reason := client.UnplacedReason(key)
		if reason != "" && !client.IgnoresKey() {
			m.unplaced[[2]string{client.Name, reason}]++
		}
		for j, n := range m.partitions {
			p := keyPlacement{KeyText: partition.TextOf(name.Reveal()), Client: client.Name, Partitions: n, Unit: client.Unit,
				Reason: reason}
			if number, ok := client.Place(key, n).Partition(); ok {
				p.Partition = &number
			}
			if m.hashes && rule == partition.Hashed {
				p.Hash = client.Raw(digest, n)
			}
			placements = append(placements, p)
			if a := &m.agreements[len(placements)-1]; p.Partition != nil && placements[j].Partition != nil {
				a.total++
				if *p.Partition == *placements[j].Partition {
					a.same++
				}
			}
		}
	}
	return placements
}

// agreement returns sentences on how often each client matched the first client, and which option
// would make it match.
func (m *mapper) agreement() (notes []string) {
	reference := m.clients[0]
	for i, client := range m.clients {
		if i == 0 || client.System != reference.System || m.agreements == nil {
			continue
		}
		differ := false
		for j, n := range m.partitions {
			if a := m.agreements[i*len(m.partitions)+j]; a.total > 0 {
				differ = differ || a.same < a.total
				notes = append(notes, fmt.Sprintf("With %s, %s and %s agree on %s of %s.", units.Plural(n, client.Unit),
					reference.Name, client.Name, units.FormatCount(a.same), units.Plural(a.total, "key")))
			}
		}
		if preset := compatiblePreset(client, reference); preset != nil && differ {
			notes = append(notes, fmt.Sprintf("To make %s match %s, use %s (preset %s).",
				client.Name, reference.Name, preset.Option, preset.Name))
		}
	}
	return notes
}

// placesOnce reports whether each key has a single placement, so that text output suits a pipeline.
func (m *mapper) placesOnce() bool { return len(m.clients)*len(m.partitions) == 1 }

// findings returns the clients' caveats, and the keys so far that have no fixed partition.
func (m *mapper) findings() (found []finding.Finding) {
	for cause, n := range m.unplaced {
		found = append(found, finding.Finding{Code: finding.KeysIgnored, Subject: cause[0], Description: cause[1], Count: n})
	}
	slices.SortFunc(found, func(a, b finding.Finding) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Description, b.Description))
	})
	for _, client := range m.clients {
		if client.Caveats != nil {
			found = append(found, finding.Finding{Code: finding.ClientCaveat, Subject: client.Name})
		}
	}
	return found
}

// compatiblePreset returns another partitioner in the client's library that places keys as the reference does, or nil.
func compatiblePreset(client, reference *partition.Client) (preset *partition.Client) {
	for _, c := range partition.Clients() {
		if c.Source != client.Source || c.Name == client.Name || c.Hash() != reference.Hash() ||
			c.Reduction() != reference.Reduction() {
			continue
		}
		// Prefer a preset that spreads null keys, as default partitioners do.
		if preset == nil || preset.Null.Decides() {
			preset = c
		}
	}
	return preset
}
