package config

import (
	"bytes"
	"strconv"

	"github.com/keyspread/keyspread/bench/units"
)

// A Share is a fraction from 0 to 1, such as 0.8 or 80%. It is encoded as a JSON number.
type Share float64

// String returns the exact value, such as "0.8".
func (s Share) String() string { return strconv.FormatFloat(float64(s), 'f', -1, 64) }

// UnmarshalText implements encoding.TextUnmarshaler using [units.ParseShare].
func (s *Share) UnmarshalText(text []byte) error {
	value, err := units.ParseShare(string(text))
	*s = Share(value)
	return err
}

// UnmarshalJSON accepts a number or a string.
func (s *Share) UnmarshalJSON(data []byte) error { return s.UnmarshalText(bytes.Trim(data, `"`)) }

// A Factor is like a [Share] but may exceed 1, such as 1.5 or 150%.
type Factor float64

// String returns the exact value, such as "1.5".
func (f Factor) String() string { return strconv.FormatFloat(float64(f), 'f', -1, 64) }

// UnmarshalText implements encoding.TextUnmarshaler using [units.ParseFactor].
func (f *Factor) UnmarshalText(text []byte) error {
	if commaInNumber.Match(text) {
		return commaError(string(text))
	}
	value, err := units.ParseFactor(string(text))
	*f = Factor(value)
	return err
}

// UnmarshalJSON accepts a number or a string.
func (f *Factor) UnmarshalJSON(data []byte) error { return f.UnmarshalText(bytes.Trim(data, `"`)) }
