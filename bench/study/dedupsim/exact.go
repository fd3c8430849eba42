package dedupsim

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
)

// Sizes use exact rational arithmetic, because rounding up a float product could add a key.

// decimal converts x by its shortest decimal form, so 0.1 becomes exactly 1/10.
func decimal(x float64) *big.Rat {
	r, _ := new(big.Rat).SetString(strconv.FormatFloat(x, 'g', -1, 64))
	return r
}

func ceilRat(r *big.Rat) *big.Int {
	n := new(big.Int).Add(r.Num(), new(big.Int).Sub(r.Denom(), big.NewInt(1)))
	return n.Div(n, r.Denom())
}

func times(n *big.Int, factor int64) *big.Int { return new(big.Int).Mul(n, big.NewInt(factor)) }

// toInt64 converts n, or returns an overflow error that names the quantity.
func toInt64(what string, n *big.Int) (int64, error) {
	if !n.IsInt64() {
		return 0, fmt.Errorf("%s: %.3g is more than 2⁶³: check the units", what, approx(n))
	}
	return n.Int64(), nil
}

func approx(n *big.Int) float64 {
	x, _ := new(big.Float).SetInt(n).Float64()
	return x
}

func gb(bytes int64) float64  { return float64(bytes) / 1e9 }
func gib(bytes int64) float64 { return float64(bytes) / (1 << 30) }
func mb(bytes int64) float64  { return float64(bytes) / 1e6 }

// share returns x · n rounded up, exactly.
func share(n int64, x float64) int64 {
	r := new(big.Rat).Mul(decimal(x), new(big.Rat).SetInt64(n))
	return ceilRat(r).Int64()
}

func ceilOf(x float64) int64 { return int64(math.Ceil(x)) }
