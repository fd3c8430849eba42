package partition

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"testing"
)

// TestCountWarning measures the imbalances that the warning quotes, and checks that nearby counts
// are balanced.
func TestCountWarning(t *testing.T) {
	const keys = 100_000
	imbalance := func(c *Client, format string, n int) float64 {
		load := make([]int, n)
		for i := range keys {
			p, ok := c.Place(fmt.Appendf(nil, format, i), n).Partition()
			if !ok {
				t.Fatalf("%s did not place the key", c.Name)
			}
			load[p]++
		}
		return float64(slices.Max(load)) * float64(n) / keys
	}
	pattern := regexp.MustCompile(`imbalance ([0-9.]+)×`)
	warned := 0
	for _, c := range Clients() {
		if c.CountWarning(31) == "" {
			if c.Hash.Sum32 != nil && c.Reduction.Dividend != nil && !c.IgnoresKey() {
				if got := imbalance(c, "user-%d", 31); got > 1.1 {
					t.Errorf("%s: imbalance %.2f at 31, and no warning", c.Name, got)
				}
			}
			continue
		}
		warned++
		for _, n := range []int{30, 31, 32, 60, 62, 64, 93, 124} {
			match := pattern.FindStringSubmatch(c.CountWarning(n))
			if match == nil {
				t.Fatalf("%s at %d: %q", c.Name, n, c.CountWarning(n))
			}
			want, _ := strconv.ParseFloat(match[1], 64)
			if got := imbalance(c, "user-%d", n); got < want-0.1 || got > want+0.1 {
				t.Errorf("%s at %d: imbalance %.2f, but the warning quotes %v", c.Name, n, got, want)
			}
		}
		for _, n := range []int{12, 24, 29, 33, 36, 48, 61, 63} {
			if got := imbalance(c, "user-%d", n); c.CountWarning(n) != "" || got > 1.1 {
				t.Errorf("%s at %d: imbalance %.2f, warning %q", c.Name, n, got, c.CountWarning(n))
			}
		}
	}
	if warned < 3 {
		t.Errorf("%d clients have a warning, want spring-hashcode, pulsar-java and pulsar-go", warned)
	}
}
