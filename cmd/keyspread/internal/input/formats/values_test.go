package formats

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestCompactDates(t *testing.T) {
	for text, want := range map[string]string{
		"20240101120000":            "2024-01-01T12:00:00Z",
		"20240101120000250":         "2024-01-01T12:00:00.25Z",
		"20240101120000.25":         "2024-01-01T12:00:00.25Z",
		"2024-01-01 13:00:00.25+01": "2024-01-01T12:00:00.25Z",
		"1704110400000":             "2024-01-01T12:00:00Z",
	} {
		m, err := parseTime([]byte(text))
		if got := time.Unix(m.second, int64(m.nano)).UTC().Format(time.RFC3339Nano); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"20240101", "2024010112", "202401011200"} {
		_, _, err := loadTrace(strings.NewReader("time,key\n"+text+",a\n"), "x", Options{})
		if want := `x:2:1: time "` + text + `": this could be a date`; err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, _, err := loadTrace(strings.NewReader("time,key\n0,a\n20240101,a\n"), "x", Options{}); err != nil {
		t.Errorf("seconds that count from 0: %v", err)
	}
}

// TestParseTime takes its expected values from date -u -d "…" +%s.
func TestParseTime(t *testing.T) {
	for _, row := range []struct {
		text   string
		second int64
		nano   int32
	}{
		{"2001-01-01T00:01:00Z", 978307260, 0},
		{"2026-12-01T13:00:00+02:00", 1796122800, 0},
		{"2026-12-01T13:00:00.25Z", 1796130000, 250e6},
		{"2026-12-01 13:00:00", 1796130000, 0},
		{"2026-12-01 13:00:00.5", 1796130000, 500e6},
		{"2026-12-01T13:00:00", 1796130000, 0},
		{"2026-12-01 13:00:00+00:00", 1796130000, 0},
		{"2026-12-01 13:00:00 UTC", 1796130000, 0},
		{"2026-12-01 13:00:00 +02:00", 1796122800, 0},
		{"2026-12-01 13:00:00.250 +0200", 1796122800, 250e6},
		{"2026-12-01 13:00:00 -0330", 1796142600, 0},
		{"2026-12-01T13:00 +02", 1796122800, 0},
		{"2026-12-01 13:00:00 Z", 1796130000, 0},
		{"1796130000123.5", 1796130000, 123_500_000},
		{"2026-12-01 13", 1796130000, 0},
		{" 2026-12-01 ", 1796083200, 0},
		{"1969-12-31T23:59:59Z", -1, 0},
		{"0", 0, 0},
		{"1796130000", 1796130000, 0},
		{"99999999999", 99999999999, 0},
		{"1796130000123", 1796130000, 123e6},
		{"1796130000123456", 1796130000, 123456e3},
		{"1796130000123456789", 1796130000, 123456789},
		{"1796130000.25", 1796130000, 250e6},
	} {
		want := timestamp{second: row.second, nano: row.nano, known: true}
		if got, err := parseTime([]byte(row.text)); err != nil || got != want {
			t.Errorf("%q: %+v, %v, want %+v", row.text, got, err, want)
		}
	}
	for _, text := range []string{"", " ", "-1", "NULL", "NA"} {
		if got, err := parseTime([]byte(text)); err != nil || got.known {
			t.Errorf("%q: %+v, %v, want no time", text, got, err)
		}
	}
	for _, text := range []string{"x", "-2", "yesterday", "12:00", "2026-13-01", "2026-12-01T25:00:00Z", "1.x", "1e9", "13/13/2026", "1.2.10", "10.1.22.3", "2026-12-01 13:00:00 CST", "2026-12-01 130", "2026-12-01 13:00:00 CEST", "0999-01-01", "2026-12-01T13:00:00+00:60", "2026-12-01T13:00:00-24:00", "2026-12-01 13:00:00+01:60"} {
		if got, err := parseTime([]byte(text)); err == nil {
			t.Errorf("%q is %+v, want an error", text, got)
		}
	}
}

func TestParseUint(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(0, math.MaxInt64).Draw(t, "n") >> rapid.IntRange(0, 63).Draw(t, "shift")
		zeros := rapid.IntRange(0, 3).Draw(t, "zeros")
		text := fmt.Sprintf("%0*d", zeros+len(fmt.Sprint(n)), n)
		if got, ok := parseUint([]byte(text)); !ok || got != n {
			t.Errorf("parseWhole(%q) = %d, %t", text, got, ok)
		}
	})
	for _, text := range []string{"", " ", "-1", "+1", "1 2", "1e3", "\t1", "1\t", "0x1", "1_0", "９", "9223372036854775808"} {
		if n, ok := parseUint([]byte(text)); ok {
			t.Errorf("parseWhole(%q) = %d", text, n)
		}
	}
}

func TestThousandsSeparators(t *testing.T) {
	for text, want := range map[string]int64{
		"20,000": 20_000, "1,234,567": 1_234_567, "1.234.567": 1_234_567, "20 000": 20_000, "20\u202f000": 20_000,
		"20\u00a0000": 20_000, "20'000": 20_000, "20_000": 20_000, "12,34,567": 1_234_567,
	} {
		for _, header := range []string{"key,count\n", ""} {
			keys, _, err := loadKeys(strings.NewReader(header+`a,"`+text+"\"\nb,7\n"), "-", Options{})
			assert.NilError(t, err)
			assert.Equal(t, keys.Records(0), want, "%q after %q", text, header)
		}
	}
	// No fix may suggest a number that is a thousand times too small, or ten times too large.
	for _, text := range []string{"20.000", "20,5", "0,500", "1,234.567", "1,2345"} {
		_, err := parseCount([]byte(text), countColumn, "records")
		assert.Assert(t, err != nil && !strings.ContainsAny(err.Fix, "0123456789"), "%q: %v", text, err)
	}
}
