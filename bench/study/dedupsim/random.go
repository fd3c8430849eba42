package dedupsim

import (
	"math"
	"math/bits"
)

// A generator is SplitMix64 (Steele, Lea and Flood, OOPSLA 2014): what it draws is
// a function of the seed, a stream and an index, so that one message's fate does not
// depend on how many were drawn before it.
type generator struct{ state uint64 }

const golden = 0x9e3779b97f4a7c15

func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// randomAt returns the generator of an index within a stream.
func randomAt(seed, stream uint64, index int64) generator {
	return generator{mix(mix(seed+golden*(stream+1)) + golden*uint64(index))}
}

func (g *generator) next() uint64 {
	g.state += golden
	return mix(g.state)
}

// float returns a number in [0, 1).
func (g *generator) float() float64 { return float64(g.next()>>11) / (1 << 53) }

// below returns a whole number in [0, n). Its bias is below n/2⁶⁴.
func (g *generator) below(n int64) int64 {
	high, _ := bits.Mul64(g.next(), uint64(n))
	return int64(high)
}

// exponential returns a number with mean 1.
func (g *generator) exponential() float64 { return -math.Log(1 - g.float()) }

// choose returns an index with the chance of its weight.
func (g *generator) choose(weights ...float64) int {
	total := 0.0
	for _, w := range weights {
		total += w
	}
	x := g.float() * total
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
