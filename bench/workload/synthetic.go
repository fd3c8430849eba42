package workload

import (
	"strconv"

	"github.com/keyspread/keyspread/partition"
)

// keyPrefix is followed by the key's rank, counting from 0.
const keyPrefix = "user-"

// Keys draws the record count of each key without generating the records. Keys are named user-0,
// user-1 and so on, in descending order of weight. Keys that receive no records are omitted.
//
// The result depends only on d and the seed. Keys needs 16 bytes of temporary memory per key, and
// fails if [KeySpace.Validate] does.
func (d KeySpace) Keys(seed uint64) (*partition.KeyTable, error) {
	weights, err := d.Weights()
	if err != nil {
		return nil, err
	}
	counts, err := multinomial(weights, d.Records, seed, keyCountStream)
	if err != nil {
		return nil, err
	}
	table := new(partition.KeyTable)
	name := []byte(keyPrefix)
	for i, n := range counts {
		if n == 0 {
			continue
		}
		name = strconv.AppendInt(name[:len(keyPrefix)], int64(i), 10)
		if _, err := table.Add(name, n, 0, 0); err != nil {
			return nil, err
		}
	}
	return table, nil
}

// keyCountStream identifies the random stream of [KeySpace.Keys].
const keyCountStream = 1
