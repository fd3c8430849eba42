package dedupsim

import (
	"math"
	"math/bits"

	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

type generator struct{ splitmix.Source }

// randomAt returns an independent generator for each stream and index, so the values drawn for one
// message do not depend on other messages.
func randomAt(seed, stream uint64, index int64) generator {
	base := splitmix.Mix(seed + splitmix.Gamma*(stream+1))
	return generator{splitmix.Source(splitmix.Mix(base + splitmix.Gamma*uint64(index)))}
}

// below returns a whole number in [0, n). Its bias is below n/2⁶⁴.
func (g *generator) below(n int64) int64 {
	high, _ := bits.Mul64(g.Uint64(), uint64(n))
	return int64(high)
}

// exponential returns a number with mean 1.
func (g *generator) exponential() float64 { return -math.Log(1 - g.Float64()) }

// choose returns an index with probability proportional to its weight.
func (g *generator) choose(weights ...float64) int {
	total := 0.0
	for _, w := range weights {
		total += w
	}
	x := g.Float64() * total
	last := 0
	for i, w := range weights {
		if w == 0 {
			continue
		}
		last = i
		if x < w {
			return i
		}
		x -= w
	}
	return last
}
