package scenario

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// traffic converts the workload section. On error it also returns the path of the invalid field.
func (s *Scenario) traffic() (traffic.Traffic, string, error) {
	w := s.Workload
	t := traffic.Traffic{
		Duration: time.Duration(w.Duration), Rate: float64(w.Rate), Keys: s.inputs.profile,
		Key: traffic.Scope(w.Key), Order: traffic.Scope(w.Order),
		NullShare: float64(w.NullShare), Producers: w.Producers,
	}
	if w.Arrivals != nil {
		t.Arrivals = w.Arrivals.Value.arrivals()
	}
	if w.Sizes != nil {
		t.Sizes = w.Sizes.Value.sizes()
	}
	if w.Sessions != nil && t.Key == traffic.BySession { // Ignore unused sessions, so --set can change the key.
		t.Sessions = traffic.Sessions{Records: w.Sessions.Records}
	}
	if r := w.Replay; r != nil {
		if t.Rate != 0 || t.Keys != nil {
			return t, "workload.replay", errors.New("cannot be combined with a rate or a profile; remove them")
		}
		t.Keys, t.Trace, t.Speed = s.inputs.trace.Keys, s.inputs.trace.Trace, r.Speed
	}
	for _, p := range []struct {
		path string
		from *Population
		to   *traffic.Population
	}{{"users", w.Users, &t.Users}, {"tenants", w.Tenants, &t.Tenants}, {"groups", w.Groups.population(), &t.Groups}} {
		if p.from == nil {
			continue
		}
		p.to.Count = p.from.Count
		p.to.Distribution = traffic.Uniform{}
		if p.from.Distribution != "" {
			distribution, err := traffic.ParseDistribution(string(p.from.Distribution))
			if err != nil {
				return t, "workload." + p.path + ".distribution", err
			}
			p.to.Distribution = distribution
		}
	}
	if w.Groups != nil {
		t.Group = w.Groups.Name
	}
	for i, h := range w.Hot {
		key, err := s.hotKey(h.Key)
		if err != nil {
			return t, fmt.Sprintf("workload.hot[%d].key", i), err
		}
		t.Hot = append(t.Hot,
			traffic.HotKey{Key: key, Rate: float64(h.Rate), From: time.Duration(h.From), To: time.Duration(h.To)})
	}
	return t, "", nil
}

// hotKey converts a key name to the form that the stream uses. Keys from files are already
// encoded, while synthetic keys are encoded later.
func (s *Scenario) hotKey(name string) (string, error) {
	if !s.keysEncoded() {
		return name, nil
	}
	key, err := s.Encoding.AppendKey(nil, name)
	return string(key), err
}

// keysEncoded reports whether the stream's keys are already serialised.
func (s *Scenario) keysEncoded() bool { return s.inputs.trace != nil || s.inputs.profile != nil }

// InputWarnings returns the warnings about the settings and keys that belong in every result.
func (s *Scenario) InputWarnings() []string {
	if s.inputs.profile == nil {
		return s.inputs.warnings
	}
	return slices.Concat(s.inputs.warnings, profile.SamplingWarnings(s.inputs.profile.Sampling()))
}

func (g *Groups) population() *Population {
	if g == nil {
		return nil
	}
	return &Population{g.Count, g.Distribution}
}

// duration returns the length of the run, or 0 if the workload is invalid.
func (s *Scenario) duration() units.Duration {
	if s.Workload.Duration > 0 || s.inputs.trace == nil {
		return s.Workload.Duration
	}
	t, _, err := s.traffic()
	if err != nil || t.Validate() != nil {
		return 0
	}
	return units.Duration(t.Length())
}

// HasSizes reports whether the records have sizes.
func (s *Scenario) HasSizes() bool { return s.Workload.Sizes != nil || s.inputs.hasBytes }

// useProfile replaces the synthetic population with [Options.Profile]. Replayed traces are
// unaffected.
func (s *Scenario) useProfile() {
	if w := &s.Workload; w.Replay == nil {
		w.Users, w.Tenants, w.Groups, w.Sessions = nil, nil, nil, nil
		w.Key, w.Order, w.Profile = "", "", cmp.Or(w.Profile, "keys")
	}
}

// Traffic returns the parameters of the record stream.
func (s *Scenario) Traffic() (traffic.Traffic, error) {
	t, _, err := s.traffic()
	return t, err
}

// EncodeKeys returns the keys of the stream as the client serialises them.
func (s *Scenario) EncodeKeys(keys *partition.KeyTable) (*partition.KeyTable, error) {
	if s.keysEncoded() || s.Encoding == partition.Raw {
		return keys, nil
	}
	keys, err := keys.Encode(s.Encoding)
	if err != nil {
		return nil, fmt.Errorf("key encoding %s: %w", s.Encoding, err)
	}
	return keys, nil
}

// Arrivals selects the arrival process.
type Arrivals struct {
	config.Selected[arrivalsOption]
}

type arrivalsOption interface{ arrivals() traffic.Arrivals }

var newArrivals = config.NewOption[arrivalsOption]

var arrivalsOptions = config.Options[arrivalsOption]{
	newArrivals("poisson", &poissonArrivals{}, "Records arrive independently at random times."),
	newArrivals("constant", &constantArrivals{}, "Records arrive at equal intervals."),
	newArrivals("bursts", &burstArrivals{OnShare: 0.2, Period: units.Duration(10 * time.Second)},
		"Bursts alternate with pauses. The workload rate is the mean over both."),
	newArrivals("diurnal", &diurnalArrivals{Amplitude: 0.6, Day: units.Duration(units.Day)},
		"The rate follows a daily sine wave."),
}

// Names implements config.Choice.
func (a *Arrivals) Names() []string { return arrivalsOptions.Names() }

// Choose implements config.Choice.
func (a *Arrivals) Choose(name string) any { return a.Select(arrivalsOptions, name) }

type (
	poissonArrivals  struct{}
	constantArrivals struct{}
	burstArrivals    struct {
		OnShare units.Share    `json:"onShare,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.2" help:"Share of the time spent in bursts. Default 20%."`
		Period  units.Duration `json:"period,omitempty" positive:"true" jsonschema:"example=10s" help:"Length of one burst and its pause. Default 10s."`
	}
	diurnalArrivals struct {
		Amplitude units.Share    `json:"amplitude,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.6" help:"Relative swing. The default, 0.6, gives 0.4 to 1.6 times the mean rate."`
		Day       units.Duration `json:"day,omitempty" positive:"true" jsonschema:"example=24h" help:"Length of one cycle. Default 24h."`
		Start     units.Duration `json:"start,omitempty" help:"Offset into the cycle. At 0, the rate is at its mean and rising."`
	}
)

func (*poissonArrivals) arrivals() traffic.Arrivals  { return traffic.Poisson{} }
func (*constantArrivals) arrivals() traffic.Arrivals { return traffic.Constant{} }
func (a *burstArrivals) arrivals() traffic.Arrivals {
	return traffic.Bursts{On: float64(a.OnShare), Period: time.Duration(a.Period)}
}
func (a *diurnalArrivals) arrivals() traffic.Arrivals {
	return traffic.Diurnal{Amplitude: float64(a.Amplitude), Day: time.Duration(a.Day), Start: time.Duration(a.Start)}
}

// Sizes selects the distribution of record sizes.
type Sizes struct{ config.Selected[sizesOption] }

type sizesOption interface{ sizes() traffic.Sizes }

var newSizes = config.NewOption[sizesOption]

var sizesOptions = config.Options[sizesOption]{
	newSizes("fixed", &fixedSize{}, "All records have the same size."),
	newSizes("uniform", &uniformSizes{}, "Sizes are uniformly distributed from min to max."),
}

// Names implements config.Choice.
func (s *Sizes) Names() []string { return sizesOptions.Names() }

// Choose implements config.Choice.
func (s *Sizes) Choose(name string) any { return s.Select(sizesOptions, name) }

type (
	fixedSize    struct{ units.Size }
	uniformSizes struct {
		Min units.Size `json:"min"`
		Max units.Size `json:"max"`
	}
)

func (f *fixedSize) sizes() traffic.Sizes { return traffic.FixedSize(f.Size) }
func (u *uniformSizes) sizes() traffic.Sizes {
	return traffic.UniformSizes{Min: int(u.Min), Max: int(u.Max)}
}
func (fixedSize) JSONSchema() *jsonschema.Schema {
	return &jsonschema.Schema{Type: "string", Pattern: units.SizePattern}
}

// A Distribution is a popularity distribution in text form, such as "zipf:1.05".
type Distribution string

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Distribution) UnmarshalText(text []byte) error {
	_, err := traffic.ParseDistribution(string(text))
	if invalid := (*finding.FieldError)(nil); errors.As(err, &invalid) {
		return config.Problemf(invalid.Fix, "%s", invalid.Problem)
	}
	*l = Distribution(text)
	return err
}

// Quantiles maps a quantile from 0 to 1 to a duration, as in {0.5: 1ms, 1: 20ms}.
type Quantiles map[float64]units.Duration

// SetEntry implements config.Entries.
func (q *Quantiles) SetEntry(name, text string) error {
	share, err := units.ParseShare(name)
	if err != nil {
		return err
	}
	if _, exists := (*q)[share]; exists {
		return config.Problemf("remove one", "quantile %g is listed twice", share)
	}
	if *q == nil {
		*q = Quantiles{}
	}
	var value units.Duration
	err = value.UnmarshalText([]byte(text))
	(*q)[share] = value
	return err
}

// MarshalJSON implements json.Marshaler.
func (q Quantiles) MarshalJSON() ([]byte, error) {
	entries := map[string]units.Duration{}
	for share, value := range q {
		entries[units.Share(share).String()] = value
	}
	return json.Marshal(entries)
}

// JSONSchema accepts any non-empty mapping.
func (Quantiles) JSONSchema() *jsonschema.Schema {
	return &jsonschema.Schema{Type: "object", MinProperties: new(uint64(1))}
}
