//go:build large

package profile_test

import (
	"bytes"
	"testing"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// BenchmarkProfile writes and reads profiles of a million synthetic keys, and reports
// their size.
func BenchmarkProfile(b *testing.B) {
	d, err := traffic.ParseKeySpace("zipf:1.0,keys=1e6,records=1e9")
	if err != nil {
		b.Fatal(err)
	}
	drawn, err := d.Traffic(1, traffic.EveryKey)
	if err != nil {
		b.Fatal(err)
	}
	keys := drawn.Keys
	p := &profile.Profile{Keys: keys}
	text := fileOf(b, p, profile.DefaultTopKeys)
	perKey := func(b *testing.B) {
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(keys.Len()), "ns/key")
		b.ReportMetric(float64(len(text))/float64(keys.Len()), "B/key")
	}
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			if _, err := p.File(profile.DefaultTopKeys); err != nil {
				b.Fatal(err)
			}
		}
		perKey(b)
	})
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			if _, _, err := load(bytes.NewReader(text), "x", formats.Options{}); err != nil {
				b.Fatal(err)
			}
		}
		perKey(b)
	})
}
