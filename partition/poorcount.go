package partition

import "fmt"

// CountWarning returns a warning if the client's hash is known to spread keys unevenly over n
// partitions, or "" otherwise.
//
// Java's String.hashCode is a polynomial in 31. For short keys, its value modulo 31 depends mostly
// on the last character. Modulo 30 and 32 it depends on the sum and the alternating sum of the
// characters. The quoted imbalances were measured for user-0 to user-99999; see TestCountWarning.
func (c *Client) CountWarning(n int) string {
	if name := c.Hash.Name; name != "javahash" && name != "javahash-utf8" {
		return ""
	}
	for _, known := range []struct {
		divisor   int
		imbalance string
	}{{31, "2.8"}, {32, "1.8"}, {30, "1.7"}} { // worst first
		if n%known.divisor == 0 {
			return fmt.Sprintf("Java's hashCode spreads short numbered keys unevenly over multiples of %d partitions (imbalance %s×). Avoid multiples of 30, 31 and 32.", known.divisor, known.imbalance)
		}
	}
	return ""
}
