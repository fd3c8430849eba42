package salting

import (
	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/partition"
)

// TwoChoices gives each key two candidate partitions. A producer sends each record to the
// candidate to which it has sent fewer records, the first on a tie. It needs no hot key detection
// or coordination between producers.
//
// The first candidate is the client's usual partition, and the second comes from a seeded hash.
// With N partitions, they coincide for about one key in N. Records that the client does not place
// by key keep their usual placement and count as load.
//
// The busiest partition exceeds the mean by at least p1/2 - 1/N of all records, where p1 is the
// share of the most frequent key.
//
// Source: partial key grouping in Nasir et al., "The Power of Both Choices", ICDE 2015, which uses
// two seeded hashes.
type TwoChoices struct {
	// Client determines the first candidate.
	Client *partition.Client
	// Unkeyed places the records that the client does not place by key.
	Unkeyed partition.Unkeyed
	// Seed seeds the hash for the second candidate.
	Seed uint64
	// Candidates, if set, replaces both hashes. It must return partitions in [0, n).
	Candidates func(key []byte, n int) (first, second int)
}

// Partitions returns the two candidates for a key. The key must be one that the client hashes.
func (t TwoChoices) Partitions(key []byte, n int) (first, second int) {
	if t.Candidates != nil {
		return t.Candidates(key, n)
	}
	first, _ = t.Client.Place(key, n).Partition()
	return first, t.second(key, n)
}

func (t TwoChoices) second(key []byte, n int) int {
	return int(murmur3.SeedSum64(t.Seed, key) % uint64(n))
}

// Builder returns the Builder for the "two-choices" strategy, which fails on redacted keys,
// invalid candidates and errors from [partition.NewMapping].
func (t TwoChoices) Builder() partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		const name = "two-choices"
		switch {
		case partitions <= 1<<7:
			return newTwoChoicesRouter[int8](name, t, keys, partitions)
		case partitions <= 1<<15:
			return newTwoChoicesRouter[int16](name, t, keys, partitions)
		}
		return newTwoChoicesRouter[int32](name, t, keys, partitions)
	}
}
