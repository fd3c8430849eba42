package units

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Duration is a time.Duration that is written with units, such as 10m or 1d12h.
type Duration time.Duration

// String returns the exact value, such as "1m30s" or "36h".
func (d Duration) String() string {
	text := strings.ReplaceAll(time.Duration(d).String(), "µs", "us")
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// UnmarshalText implements encoding.TextUnmarshaler using [ParseDuration].
func (d *Duration) UnmarshalText(text []byte) error {
	value, err := ParseDuration(string(text))
	*d = Duration(value)
	return err
}

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// ExactSize formats a number of bytes so that [ParseSize] can read it again, such as "512B" or "2MiB".
func ExactSize(n int64) string {
	for _, unit := range []string{"GiB", "MiB", "KiB", "GB", "MB", "kB"} {
		if scale := sizeUnits[unit]; n > 0 && n%scale == 0 {
			return fmt.Sprintf("%d%s", n/scale, unit)
		}
	}
	return fmt.Sprintf("%dB", n)
}

// A Rate is a throughput in records or bytes, such as 5000/s or 20MB/s.
type Rate struct {
	PerSecond float64 // records or bytes per second, 0 or more
	Bytes     bool    // PerSecond counts bytes instead of records
}

// String returns the exact value, such as "5000/s" or "20MB/s".
func (r Rate) String() string {
	switch size := int64(r.PerSecond); {
	case r.Bytes && float64(size) == r.PerSecond:
		return ExactSize(size) + "/s"
	case r.Bytes:
		return decimal(r.PerSecond) + "B/s"
	}
	return decimal(r.PerSecond) + "/s"
}

// Format rounds r for people, as in "16,900/s" or "70 MB/s".
func (r Rate) Format() string {
	if r.Bytes {
		return FormatBytes(r.PerSecond) + "/s"
	}
	return FormatRate(r.PerSecond)
}

// InWords is like [Rate.Format], but names the records, as a sentence must: "16,900 records/s" or "70 MB/s".
func (r Rate) InWords() string {
	if r.Bytes {
		return r.Format()
	}
	if number := FormatNumber(r.PerSecond); number != "1" {
		return withUnit(number, " records/s")
	}
	return "1 record/s"
}

// UnmarshalText implements encoding.TextUnmarshaler using [ParseRate].
func (r *Rate) UnmarshalText(text []byte) error {
	value, err := ParseRate(string(text))
	*r = value
	return err
}

// MarshalText implements encoding.TextMarshaler.
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// decimal formats x exactly and without an exponent.
func decimal(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }
