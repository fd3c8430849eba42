package bench

import (
	"encoding"
	"encoding/json"
	"errors"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
)

// A Distribution is the text of a distribution.
type Distribution string

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Distribution) UnmarshalText(text []byte) error {
	_, err := workload.ParseDistribution(string(text))
	if invalid := (*workload.DistributionError)(nil); errors.As(err, &invalid) {
		return config.Problemf(invalid.Fix, "%s: %s", config.Quote(invalid.Value), invalid.Problem)
	}
	*l = Distribution(text)
	return err
}

// Quantiles maps a quantile from 0 to 1 to a duration or size, as in {0.5: 1ms, 1: 20ms}.
type Quantiles[T units.Duration | units.Size] map[float64]T

// SetEntry implements config.Entries.
func (q *Quantiles[T]) SetEntry(name, text string) error {
	share, err := units.ParseShare(name)
	if err != nil {
		return err
	}
	if _, exists := (*q)[share]; exists {
		return config.Problemf("remove one", "quantile %g is listed twice", share)
	}
	if *q == nil {
		*q = Quantiles[T]{}
	}
	var value T
	err = any(&value).(encoding.TextUnmarshaler).UnmarshalText([]byte(text))
	(*q)[share] = value
	return err
}

// MarshalJSON implements json.Marshaler.
func (q Quantiles[T]) MarshalJSON() ([]byte, error) {
	entries := map[string]T{}
	for share, value := range q {
		entries[units.Share(share).String()] = value
	}
	return json.Marshal(entries)
}

// JSONSchema accepts any non-empty mapping.
func (Quantiles[T]) JSONSchema() *jsonschema.Schema {
	return &jsonschema.Schema{Type: "object", MinProperties: new(uint64(1))}
}
