package scenario

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition"
)

// resolveTraffic adds the workload section to s.traffic, which holds what was read from an input.
func (s *Scenario) resolveTraffic() *finding.FieldError {
	w, t := s.Workload, s.traffic
	t.Duration = time.Duration(w.Duration)
	t.Rate = float64(w.Rate)
	if t.Trace != nil || t.Timeline != nil { // The run sends the busiest window of such a sample.
		t.Rate, t.PeakRate = 0, t.Rate
	}
	t.Key = w.Key
	t.Order = w.Order
	t.NullShare = float64(w.NullShare)
	t.Producers = w.Producers
	if w.Arrivals != nil {
		t.Arrivals = w.Arrivals.Value.arrivals()
	}
	if w.Sizes != nil {
		t.Sizes = w.Sizes.Value.sizes()
	}
	if w.Sessions != nil && t.UsesSessions() { // Ignore unused sessions, so --set can change the key.
		t.Sessions = traffic.Sessions{Records: w.Sessions.Records}
	}
	if w.Replay != nil {
		t.Speed = w.Replay.Speed
	}
	t.Users = w.Users.model(w.TopKey, w.Others)
	t.Tenants = w.Tenants.model(w.TopTenant, w.Others)
	if g := w.Groups; g != nil {
		t.Groups = g.population().model(0, "")
		t.Group = g.Name.Reveal()
	}
	if w.Trends != nil {
		if t.Keys != nil && s.topic.Encoding != partition.Raw {
			return finding.Invalid("workload.trends", "list keys with a rise and a fade in workload.hot",
				"cannot invent keys for an input with the key encoding %s", s.topic.Encoding)
		}
		t.Trends = traffic.Trends{
			Every: time.Duration(w.Trends.Every), Duration: time.Duration(w.Trends.Duration), Rate: float64(w.Trends.Rate),
		}
	}
	for i, h := range w.Hot {
		hot := traffic.HotKey{
			Key: h.Key.Reveal(), Rate: float64(h.Rate), From: time.Duration(h.From), To: time.Duration(h.To),
			Rise: time.Duration(h.Rise), Fade: time.Duration(h.Fade),
		}
		if t.Keys != nil { // Recorded keys are already encoded, while synthetic ones are encoded later.
			encoded, err := s.topic.Encoding.AppendKey(nil, hot.Key)
			if err != nil {
				return finding.Invalid(config.Item("workload.hot", i)+".key", "", "%v", err)
			}
			hot.Key = string(encoded)
		}
		t.Hot = append(t.Hot, hot)
	}
	return nil
}

// completeUsers gives synthetic users their long form, which is the only one that later steps know.
func (w *Workload) completeUsers() {
	switch {
	case w.Keys > 0:
		w.Users = &Population{Count: w.Keys}
		w.Keys = 0
	case w.Tenants != nil && w.Users == nil && w.Profile == "" && w.Replay == nil:
		space := traffic.OnlyTenants(w.Tenants.model(w.TopTenant, w.Others))
		w.Users = &Population{Count: space.KeyCount}
		w.Key = cmp.Or(w.Key, space.Key)
	}
}

// model converts a population, whose largest member has the share top of the records unless that is 0.
func (p *Population) model(top config.Share, others Others) traffic.Population {
	if p == nil {
		return traffic.Population{}
	}
	m := traffic.Population{Count: p.Count, Top: float64(top), EqualOthers: top > 0 && others == equalOthers}
	if top == 0 || p.Distribution != "" {
		m.Distribution, _ = traffic.ParseDistribution(cmp.Or(string(p.Distribution), "uniform")) // The decoder checked it.
	}
	return m
}

// populationOf is the inverse of [Population.model].
func populationOf(m traffic.Population) (_ *Population, top config.Share) {
	if m.Count == 0 {
		return nil, 0
	}
	p := &Population{Count: m.Count}
	if m.Distribution != nil {
		p.Distribution = Distribution(m.Distribution.String())
	}
	return p, config.Share(m.Top)
}

func (g *Groups) population() *Population {
	if g == nil {
		return nil
	}
	return &Population{g.Count, g.Distribution}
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
		OnShare config.Share   `json:"onShare,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.2" help:"Share of the time spent in bursts. Default 20%."`
		Period  units.Duration `json:"period,omitempty" positive:"true" jsonschema:"example=10s" help:"Length of one burst and its pause. Default 10s."`
	}
	diurnalArrivals struct {
		Amplitude config.Share   `json:"amplitude,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.6" help:"Relative swing. The default, 0.6, gives 0.4 to 1.6 times the mean rate."`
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
	fixedSize    struct{ config.Size }
	uniformSizes struct {
		Min config.Size `json:"min"`
		Max config.Size `json:"max"`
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
		return finding.Invalid("", "remove one", "quantile %g is listed twice", share)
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
		entries[config.Share(share).String()] = value
	}
	return json.Marshal(entries)
}

// JSONSchema accepts any non-empty mapping.
func (Quantiles) JSONSchema() *jsonschema.Schema {
	return &jsonschema.Schema{Type: "object", MinProperties: new(uint64(1))}
}

// FixedSize returns the sizes of records that all have so many bytes.
func FixedSize(bytes int64) *Sizes {
	s := new(Sizes)
	s.Choose("fixed").(*fixedSize).Size = config.Size(bytes)
	return s
}
