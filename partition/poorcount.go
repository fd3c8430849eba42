package partition

import "fmt"

// CountWarning returns why the client spreads keys unevenly over n partitions that
// it spreads evenly over their neighbours; empty if no reason is known.
//
// Java's String.hashCode is a polynomial in 31, so that modulo 31 little but the
// last character is left of it, modulo 30 the sum of the characters, and modulo 32
// their sum with alternating signs. Only the carries beyond 32 bits, which short
// texts do not reach, mix more in. The keys user-0…user-99999 on 30, 31 and 32
// partitions, and on multiples of these, load the heaviest 1.7, 2.8 and 1.8 times
// the mean; on 29, 33 or 61 it is 1.1 at most. UUIDs are long enough. The figures are
// measured, see TestPoorCount.
func (c *Client) CountWarning(n int) string {
	if name := c.Hash.Name; name != "javahash" && name != "javahash-utf8" {
		return ""
	}
	for _, poor := range []struct {
		divisor int
		heavy   string
	}{{31, "2.8"}, {32, "1.8"}, {30, "1.7"}} { // the worst first
		if n%poor.divisor == 0 {
			return fmt.Sprintf("Java's hashCode spreads short numbered keys unevenly over multiples of %d partitions (imbalance %s×). Avoid multiples of 30, 31 and 32.", poor.divisor, poor.heavy)
		}
	}
	return ""
}
