// Package traffictest makes traffic whose loads a test can work out by hand.
package traffictest

import (
	"fmt"
	"math"
	"testing"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// KeyAt returns a key that the Java client sends to partition i mod n, for every n that divides 48.
func KeyAt(i int) []byte {
	for suffix := 0; ; suffix++ {
		key := fmt.Appendf(nil, "k%d.%d", i, suffix)
		if int(partition.Murmur2(key)&math.MaxInt32)%48 == i%48 {
			return key
		}
	}
}

// ByMinute returns a trace with a row for each minute and key. Each list has the records per second of KeyAt(0), KeyAt(1)
// and so on in one minute.
func ByMinute(t testing.TB, minutes ...[]float64) *traffic.Traffic {
	t.Helper()
	counter := traffic.NewCounter()
	var rows traffic.Trace
	for minute, rates := range minutes {
		for key, rate := range rates {
			row := traffic.Row{Time: int64(minute) * 60e9, Key: int32(key), Records: int64(math.Round(60 * rate))}
			if err := counter.Add(KeyAt(key), row.Records, 0, ""); err != nil {
				t.Fatal(err)
			}
			if row.Records > 0 {
				rows = append(rows, row)
			}
		}
	}
	return &traffic.Traffic{Keys: counter.Table(), Trace: rows}
}
