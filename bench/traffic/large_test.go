//go:build large

package traffic

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/partition/routers"
)

// A variant is one implementation in a comparative benchmark.
type variant struct {
	unit string
	pass func()
	best time.Duration
}

// compareVariants interleaves the variants and takes the best CPU time of each, to reduce noise.
// It reports the first in ns per item and the others relative to the first.
func compareVariants(b *testing.B, items int, item string, variants ...variant) {
	for i := range variants {
		variants[i].best = math.MaxInt64
	}
	b.ReportAllocs()
	for b.Loop() {
		for i := range variants {
			start := cpuTime()
			variants[i].pass()
			variants[i].best = min(variants[i].best, cpuTime()-start)
		}
	}
	first := variants[0].best.Seconds()
	b.ReportMetric(first*1e9/float64(items), "ns/"+item)
	for _, r := range variants[1:] {
		b.ReportMetric(r.best.Seconds()/first, r.unit)
	}
	b.ReportMetric(0, "ns/op") // Suppress the combined time of all variants.
}

var sink int // prevents dead-code elimination

// BenchmarkSamplers compares ways to draw Zipf-distributed keys.
//
//	ns/draw        the sampler of a stream
//	x-alias        alias table, in batches
//	x-single       alias table, one at a time
//	x-rand-zipf    math/rand/v2, which needs s > 1
//	x-categorical  gonum's distuv.Categorical
func BenchmarkSamplers(b *testing.B) {
	const draws = 20_000
	batch := make([]int32, 1000)
	for _, keys := range []int{1000, 100_000, 1_000_000, 10_000_000} {
		for _, s := range []float64{0.5, 0.99, 1, 1.05, 2} {
			b.Run(fmt.Sprintf("keys=%d/s=%g", keys, s), func(b *testing.B) {
				random := rand.NewPCG(1, 2)
				weights, err := KeySpace{Distribution: Zipf{s}, KeyCount: keys}.Weights()
				if err != nil {
					b.Fatal(err)
				}
				alias, err := newAliasTable(weights)
				if err != nil {
					b.Fatal(err)
				}
				sampler, err := newWeightedFiller(weights)
				if err != nil {
					b.Fatal(err)
				}
				categorical := distuv.NewCategorical(weights, random)
				variants := []variant{
					{unit: "draw", pass: func() {
						for range draws / len(batch) {
							sampler.fill(batch, nil, random.Uint64(), 0)
						}
					}},
					{unit: "x-alias", pass: func() {
						for range draws / len(batch) {
							aliasFiller{alias}.fill(batch, nil, random.Uint64(), 0)
						}
					}},
					{unit: "x-single", pass: func() {
						for range draws {
							sink += alias.At(random.Uint64())
						}
					}},
					{unit: "x-categorical", pass: func() {
						for range draws {
							sink += int(categorical.Rand())
						}
					}},
				}
				if s > 1 {
					standard := rand.NewZipf(rand.New(random), s, 1, uint64(keys-1))
					variants = append(variants, variant{unit: "x-rand-zipf", pass: func() {
						for range draws {
							sink += int(standard.Uint64())
						}
					}})
				}
				compareVariants(b, draws, "draw", variants...)
			})
		}
	}
}

// BenchmarkBinomial compares binomial with gonum's distuv.Binomial for 1e12 trials and various
// means.
func BenchmarkBinomial(b *testing.B) {
	const draws = 2000
	for _, mean := range []float64{0.01, 1, 5, 9.9, 10, 30, 1000, 1e6, 1e11} {
		b.Run(fmt.Sprintf("mean=%g", mean), func(b *testing.B) {
			random := rand.NewPCG(1, 2)
			peer := distuv.Binomial{N: 1e12, P: mean / 1e12, Src: random}
			compareVariants(b, draws, "draw",
				variant{unit: "draw", pass: func() {
					for range draws {
						sink += int(drawBinomial(random, 1e12, mean/1e12))
					}
				}},
				variant{unit: "x-gonum", pass: func() {
					for range draws {
						sink += int(peer.Rand())
					}
				}})
		})
	}
}

// BenchmarkMultinomial draws the counts of 10 million keys. It also reports the relative times of
// [KeySpace.Weights] and [KeySpace.Traffic].
func BenchmarkMultinomial(b *testing.B) {
	const keys = 10_000_000
	for _, dist := range []Distribution{Uniform{}, Zipf{1.05}, LogNormal{0, 1.5}, Pareto{1.16}} {
		for _, records := range []int64{1e9, 1e10, 1e12} {
			b.Run(fmt.Sprintf("%v/records=%.0e", dist, float64(records)), func(b *testing.B) {
				d := KeySpace{Distribution: dist, KeyCount: keys, Records: records}
				weights, err := d.Weights()
				if err != nil {
					b.Fatal(err)
				}
				compareVariants(b, keys, "key",
					variant{unit: "key", pass: func() {
						if _, err := multinomial(weights, records, 1, 1); err != nil {
							b.Fatal(err)
						}
					}},
					variant{unit: "x-weights", pass: func() {
						if _, err := d.Weights(); err != nil {
							b.Fatal(err)
						}
					}},
					variant{unit: "x-keys", pass: func() {
						if _, err := d.Traffic(1, EveryKey); err != nil {
							b.Fatal(err)
						}
					}})
			})
		}
	}
}

// BenchmarkDistribute compares one block of multinomial with the same draws by gonum.
func BenchmarkDistribute(b *testing.B) {
	const keys = 10_000_000
	for _, dist := range []Distribution{Uniform{}, Zipf{1.05}, LogNormal{0, 1.5}, Pareto{1.16}} {
		weights, err := KeySpace{Distribution: dist, KeyCount: keys}.Weights()
		if err != nil {
			b.Fatal(err)
		}
		weights = weights[keys/2 : keys/2+blockSize]
		for _, records := range []float64{1e9, 1e10, 1e12} {
			b.Run(fmt.Sprintf("%v/records=%.0e", dist, records), func(b *testing.B) {
				random := rand.NewPCG(1, 2)
				var rest [blockSize + 1]float64
				var counts [blockSize]int64
				n := int64(records * pairwiseSum(weights))
				compareVariants(b, blockSize, "key",
					variant{unit: "key", pass: func() {
						suffixSums(rest[:], weights)
						distribute(counts[:], weights, rest[:], n, random)
					}},
					variant{unit: "x-gonum", pass: func() {
						suffixSums(rest[:], weights)
						left := float64(n)
						for i, w := range weights {
							if left == 0 {
								break
							}
							k := left
							if i+1 < blockSize {
								k = distuv.Binomial{N: left, P: w / rest[i], Src: random}.Rand()
							}
							counts[i] = int64(k)
							left -= k
						}
					}})
			})
		}
	}
}

func BenchmarkReplay(b *testing.B) {
	trace, err := FromRecords(func(yield func(Record) bool) {
		for i := range 1_000_000 {
			yield(Record{Key: fmt.Append(nil, "user-", mix(uint64(i))%100_000), Time: time.Unix(int64(i), 0)})
		}
	})
	if err != nil {
		b.Fatal(err)
	}
	trace.Speed = 10
	s := openTraffic(b, *trace, 1)
	records := 0
	compareVariants(b, 100_000, "record", variant{pass: func() {
		var batch routers.Batch
		for n := 0; n < 100_000; n += batch.Len() {
			if !s.Next(&batch) {
				s.slice = 0
			}
			records += batch.Len()
		}
	}})
}
