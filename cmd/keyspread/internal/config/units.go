package config

import (
	"github.com/keyspread/keyspread/bench/units"
)

// A RecordRate is a throughput in records per second, for settings that cannot be in bytes.
type RecordRate float64

// String returns the exact value, such as "5000/s".
func (r RecordRate) String() string { return units.Rate{PerSecond: float64(r)}.String() }

// UnmarshalText implements encoding.TextUnmarshaler using [units.ParseRecordRate].
func (r *RecordRate) UnmarshalText(text []byte) error {
	value, err := units.ParseRecordRate(string(text))
	*r = RecordRate(value)
	return err
}

// MarshalText implements encoding.TextMarshaler.
func (r RecordRate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// A Size is a number of bytes that is written with a unit, such as 512B or 2MiB.
type Size int64

// String returns the exact value, such as "512B" or "2MiB".
func (s Size) String() string { return units.ExactSize(int64(s)) }

// UnmarshalText implements encoding.TextUnmarshaler using [units.ParseSize].
func (s *Size) UnmarshalText(text []byte) error {
	value, err := units.ParseSize(string(text))
	*s = Size(value)
	return err
}

// MarshalText implements encoding.TextMarshaler.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }
