package scan

import (
	"math/rand/v2"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// A block is a run of offsets to read, from start up to end. It stands for size offsets of its partition.
type block struct{ start, end, size int64 }

// weight returns the number of offsets that one offset stands for. The weights of a block add up to its size.
func (b block) weight(offset int64) int64 {
	n := b.end - b.start
	if offset-b.start < b.size%n {
		return b.size/n + 1
	}
	return b.size / n
}

// sampleBlocks selects about the given share of a range by stratified sampling: it divides the range evenly, and
// takes one block at a random position in each part. Blocks suit Kafka, which returns whole batches.
func sampleBlocks(r profile.Range, share float64) (blocks []block) {
	const (
		// A quiet partition's share could be a handful of records, each of which would stand for many.
		minOffsets = 100
		// Longer blocks need fewer fetches. But the records of a key often come in runs, so they tell less per record.
		blockOffsets = 250
		// Fewer blocks would miss more bursts, and give sampleVariance too few differences. More would slow the scan
		// down, because each block can need a fetch of its own.
		minBlocks, maxBlocks = 20, 200
	)
	total := r.End - r.Start
	wanted := max(minOffsets, int64(share*float64(total)))
	if wanted >= total {
		return []block{{r.Start, r.End, total}}
	}
	n := min(max(wanted/blockOffsets, minBlocks), maxBlocks)
	// The seed is fixed, so the same offsets give the same sample. It differs by partition, so that the partitions do
	// not all miss the same moments.
	random := rand.New(rand.NewPCG(1, uint64(r.Partition)))
	for i := range n {
		from, to := total*i/n, total*(i+1)/n
		start := r.Start + from + random.Int64N(to-from-wanted/n+1)
		blocks = append(blocks, block{start, start + wanted/n, to - from})
	}
	return blocks
}

// A sampleVariance estimates the variance of the key counts in the sample of one partition, summed over all keys.
// The usual formula assumes independent records, and is far too low if the records of a key come in runs.
//
// It compares neighbouring blocks, which is the successive difference estimator (Wolter, "Introduction to Variance
// Estimation", chapter 8). Keys are hashed into classes to bound the memory. With fewer classes, the ups and downs of
// more keys would be mixed in one class, and the estimate would be noisier.
type sampleVariance struct {
	block             block
	blocks            int
	current, previous [64]float64 // estimated records per class
	sum               float64
}

// add counts a record. Blocks must arrive in order.
func (v *sampleVariance) add(b block, key []byte, weight int64) {
	if b != v.block {
		v.endBlock()
		v.block = b
	}
	v.current[murmur3.Sum32(key)%uint32(len(v.current))] += float64(weight)
}

func (v *sampleVariance) endBlock() {
	if v.block.size == 0 {
		return
	}
	v.blocks++
	if v.blocks > 1 {
		unread := 1 - float64(v.block.end-v.block.start)/float64(v.block.size)
		for i, n := range v.current {
			v.sum += unread * (n - v.previous[i]) * (n - v.previous[i]) / 2
		}
	}
	v.previous = v.current
	clear(v.current[:])
}

// total returns the variance in records squared. Call it once, after the last record.
func (v *sampleVariance) total() float64 {
	v.endBlock()
	return v.sum * float64(v.blocks) / float64(max(1, v.blocks-1))
}
