// Package splitmix implements the SplitMix64 generator (Steele, Lea and Flood, OOPSLA 2014).
// Its state is one word, so a simulation can cheaply seed a separate generator for each record.
package splitmix

// Gamma is the state increment, 2⁶⁴ divided by the golden ratio.
const Gamma = 0x9e3779b97f4a7c15

// Mix is the output function. It is a bijection that maps 0 to 0.
func Mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// A Source is a generator's state. Any value is a valid seed.
type Source uint64

// Uint64 returns the next value. It implements [math/rand/v2.Source].
func (s *Source) Uint64() uint64 {
	*s += Gamma
	return Mix(uint64(*s))
}

// Float64 returns the next value scaled to [0, 1).
func (s *Source) Float64() float64 { return float64(s.Uint64()>>11) / (1 << 53) }
