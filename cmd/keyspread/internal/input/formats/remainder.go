package formats

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// remainderKeys is the most placeholder keys that carry the remainder, which is the traffic that a list of top keys leaves
// out. Where those keys happen to hash changes the load of one of 24 partitions by about 1.5% of the remainder's part in it.
// Fewer would add a skew that the input does not show, and more would cost time and memory.
const remainderKeys = 100_000

// withRemainder returns recorded traffic whose keys have only the share coverage of all records, which is above 0 and
// at most 1. For example, the 20 largest customers may send 12% of a topic. Small keys with generated names send the
// rest; see [keytable.Table.IsUnlisted]. They have no tenant, and their records have the mean size.
//
// If sumRow is not -1, it is the index of a key that only sums up the rest, as a row named Other does. That key is
// removed, and the remainder takes its record size, and its tenants if it has several.
//
// The listed keys keep their counts, so Rate and the Timeline grow with the total. The result has no Trace and no
// Observed, because those need every key. An invalid coverage yields a [*finding.FieldError].
func withRemainder(t traffic.Traffic, coverage float64, sumRow int) (*traffic.Traffic, error) {
	keys := t.Keys
	before, bytesBefore := keys.Total()
	listed := before
	parts := []keytable.TenantLoad{{Records: before, Bytes: bytesBefore}}
	if sumRow >= 0 && keys.Records(sumRow) > 0 {
		listed -= keys.Records(sumRow)
		if parts = slices.Collect(keys.Tenants(sumRow)); len(parts) == 1 {
			parts[0].Tenant = "" // The row has a label in that column too.
		}
	}
	total := float64(listed) / coverage
	// The negated comparison also rejects NaN. Half the range leaves room for rounding.
	if !(coverage > 0 && coverage <= 1 && total*max(1, t.MeanSize()) < math.MaxInt64/2) {
		return nil, finding.Invalid("coverage", "give a share such as 30%", "%g is out of range", coverage)
	}

	counter := traffic.NewCounter()
	counter.Include(keys.Sampling(), true)
	index := slices.Repeat([]int{-1}, keys.Len())
	for i := range index {
		if i == sumRow {
			continue
		}
		var err error
		if index[i], err = counter.PutFrom(keys.Key(i), keys, i); err != nil {
			return nil, err
		}
	}
	if err := addPlaceholders(counter, math.Round(total)-float64(listed), parts); err != nil {
		return nil, err
	}
	t.Keys, t.Trace, t.Observed = counter.Table(), nil, nil
	after, bytesAfter := t.Keys.Total()
	t.Rate *= float64(after) / float64(before)
	t.Timeline = t.Timeline.Renumber(func(i int) int { return index[i] })
	if after < before { // The hot keys of a bucket could exceed its total.
		t.Timeline = nil
	} else if t.Timeline != nil {
		t.Timeline.Records = scaled(t.Timeline.Records, after, before)
		t.Timeline.Bytes = scaled(t.Timeline.Bytes, bytesAfter, bytesBefore)
	}
	return &t, nil
}

// addPlaceholders adds placeholder keys that together have the given number of records, and divides those among the tenants in
// the proportions of parts.
func addPlaceholders(c *traffic.Counter, records float64, parts []keytable.TenantLoad) error {
	c.Include(&keytable.Sampling{AtLeast: true}, false)
	var name []byte
	var whole int64
	for _, part := range parts {
		whole += part.Records
	}
	for _, part := range parts {
		share := float64(part.Records) / float64(whole)
		left := int64(math.Round(records * share))
		size := float64(part.Bytes) / float64(part.Records)
		for keys := min(left, int64(math.Ceil(remainderKeys*share))); keys > 0; keys-- {
			load := keytable.Extra{Records: left / keys}
			load.Bytes = int64(math.Round(size * float64(load.Records)))
			name = fmt.Appendf(name[:0], "(unlisted %d)", c.Len())
			if _, err := c.Put(name, load.Records, load.Bytes, []byte(part.Tenant), load); err != nil {
				return err
			}
			left -= load.Records
		}
	}
	return nil
}

// scaled multiplies counts by to/from. It rounds down, because the buckets must not hold more than the table.
func scaled(counts []int64, to, from int64) []int64 {
	factor := float64(to) / float64(max(1, from))
	result := make([]int64, len(counts))
	for i, n := range counts {
		result[i] = int64(float64(n) * factor)
	}
	return result
}
