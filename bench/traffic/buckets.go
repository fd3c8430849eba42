package traffic

import (
	"math/bits"

	"github.com/keyspread/keyspread/partition/routers"
)

// This file makes it faster to pick one of very many users. The alias table of a million keys has 8 MB, and its cache
// misses were the largest cost of a simulation. The constants below do not affect the distribution, but changing them
// changes the records that a seed gives.

const (
	// smallAlias is the most keys for which one alias table is used. Its 512 KiB fit in a typical level 2 cache, where
	// buckets would only add a second draw.
	smallAlias = 1 << 16
	// bucketSpread is the lowest ratio of two weights in a bucket, so at most 1% of the draws need the large table of
	// remainders. A ratio closer to 1 gives fewer such draws, but more buckets.
	bucketSpread = 0.99
	// maxWeightBuckets keeps the buckets and their alias table, at 24 bytes per bucket, well within that cache.
	maxWeightBuckets = smallAlias / 8
)

// newWeightedFiller returns a filler that picks keys in proportion to their weights. It fails as newAliasTable does.
func newWeightedFiller(weights []float64) (filler, error) {
	if len(weights) > smallAlias && checkWeights(weights, 0) == nil {
		if buckets := findBuckets(weights); buckets != nil {
			return newBucketFiller(weights, buckets)
		}
	}
	alias, err := newAliasTable(weights)
	return aliasFiller{alias}, err
}

// A bucket is a range of keys with similar weights.
type bucket struct {
	first, size int32
	lowest      float64 // lowest weight of the keys
}

// findBuckets divides the keys into buckets. It returns nil if there would be too many, as with unsorted weights.
func findBuckets(weights []float64) (buckets []bucket) {
	// A bucket holds only neighbours, so that a draw can compute its key without a list of members. Synthetic weights
	// descend slowly, which makes the buckets long. highest is the highest weight in the last bucket.
	highest := 0.0
	for i, w := range weights {
		if n := len(buckets); n > 0 && min(w, buckets[n-1].lowest) >= bucketSpread*max(w, highest) {
			b := &buckets[n-1]
			b.size = b.size + 1
			b.lowest = min(w, b.lowest)
			highest = max(w, highest)
		} else if n < maxWeightBuckets {
			buckets = append(buckets, bucket{int32(i), 1, w})
			highest = w
		} else {
			return nil
		}
	}
	return buckets
}

// A bucketFiller draws from the same distribution as an aliasFiller, but avoids the cache misses of a large table.
//
// It splits each weight into the lowest weight of the key's bucket and a remainder. Most draws pick a bucket from a
// small table, and then any key of that bucket. Only the remainders, at most 1% of the total, need a cell per key.
type bucketFiller struct {
	buckets    []bucket
	pick       *aliasTable // selects a bucket, or len(buckets) for the remainders
	remainders *aliasTable // nil if all are 0
}

// newBucketFiller builds the two alias tables. All remainders together are one more entry of the small table, so each
// key's probability is its even part of its bucket plus its remainder, which is its weight.
func newBucketFiller(weights []float64, buckets []bucket) (f bucketFiller, err error) {
	f.buckets = buckets
	var totals []float64
	remainders := make([]float64, len(weights))
	for _, b := range buckets {
		totals = append(totals, b.lowest*float64(b.size))
		for i := b.first; i < b.first+b.size; i++ {
			remainders[i] = weights[i] - b.lowest
		}
	}
	if sum := pairwiseSum(remainders); sum > 0 {
		totals = append(totals, sum)
		if f.remainders, err = newAliasTable(remainders); err != nil {
			return f, err
		}
	}
	f.pick, err = newAliasTable(totals)
	return f, err
}

func (f bucketFiller) fill(column, _ []int32, base uint64, first int) {
	aliasFiller{f.pick}.fill(column, nil, base, first)
	// The choice within a bucket needs random bits that are independent of those that chose the bucket.
	base = mix(base)
	for i, picked := range column {
		word := routers.DrawAt(base, first+i)
		if int(picked) < len(f.buckets) {
			b := &f.buckets[picked]
			offset, _ := bits.Mul64(word, uint64(b.size))
			column[i] = b.first + int32(offset)
		} else {
			column[i] = int32(f.remainders.At(word))
		}
	}
}
