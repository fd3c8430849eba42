package salting

import (
	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/partition"
)

// TwoChoices sends each record of a key to that of two partitions to which this
// producer has sent fewer records so far, to the first if they are equal. Every
// key has its own two, so it is on at most two partitions, and no table of hot
// keys is needed. No producer knows what the others send.
//
// The most loaded partition has at least max(0, p1/2 - 1/N) of all records more
// than the mean, where p1 is the share of the most frequent key.
//
// The first choice is the client's own partition, the second a seeded hash; for
// about one key in N they are the same and the key is not split. Records that the
// client does not place by key go where it sends them; they count as sent.
//
// Source: partial key grouping in Nasir et al., "The Power of Both Choices",
// ICDE 2015, whose two candidates are two hashes.
type TwoChoices struct {
	// Client makes the first choice.
	Client *partition.Client
	// Unkeyed says where records go that the client does not place by key.
	Unkeyed partition.Unkeyed
	// Seed determines the second choice.
	Seed uint64
	// Candidates, if it is set, makes both choices of a key that the client places
	// by it, each from 0 to n-1.
	Candidates func(key []byte, n int) (first, second int)
}

// Partitions returns the two partitions of a key that the client places by it.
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

// Builder returns the Builder of the strategy "two-choices". It refuses what that
// of [partition.NewMapping] does.
func (t TwoChoices) Builder() partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		const name = "two-choices"
		switch {
		case partitions <= 1<<7:
			return newChoosing[int8](name, t, keys, partitions)
		case partitions <= 1<<15:
			return newChoosing[int16](name, t, keys, partitions)
		}
		return newChoosing[int32](name, t, keys, partitions)
	}
}
