package bench

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/workload"
)

// An option is one of several named things that a scenario chooses from: its
// parameters are a pointer to a struct, or to a value with a unit.
type option[T any] struct {
	name  string
	about string // one sentence
	make  func() T
}

// chosen is a chosen option; the zero value is none.
type chosen[T any] struct {
	name       string
	parameters T
	defaults   T // parameters as they are if nothing is said; may be missing
}

func namesOf[T any](options []option[T]) []string {
	var names []string
	for _, o := range options {
		names = append(names, o.name)
	}
	return names
}

func (c *chosen[T]) choose(options []option[T], name string) any {
	i := slices.IndexFunc(options, func(o option[T]) bool { return o.name == name })
	c.name, c.parameters, c.defaults = name, options[i].make(), options[i].make()
	return c.parameters
}

// MarshalJSON writes the choice with all of its parameters.
func (c chosen[T]) MarshalJSON() ([]byte, error) {
	parameters, err := parametersJSON(c.parameters, c.defaults)
	if err != nil {
		return nil, err
	}
	if string(parameters) == "{}" {
		return json.Marshal(c.name)
	}
	return json.Marshal(map[string]json.RawMessage{c.name: parameters})
}

// choiceSchema is a name, or a name with parameters.
func choiceSchema[T any](options []option[T]) *jsonschema.Schema {
	names := &jsonschema.Schema{Type: "string"}
	s := &jsonschema.Schema{AnyOf: []*jsonschema.Schema{names}}
	for _, o := range options {
		parameters := schemaOf(o.make())
		if parameters.Type == "object" && len(parameters.Required) == 0 && parameters.OneOf == nil && parameters.PatternProperties == nil {
			names.Enum = append(names.Enum, o.name)
		}
		properties := jsonschema.NewProperties()
		properties.Set(o.name, parameters)
		s.AnyOf = append(s.AnyOf, &jsonschema.Schema{
			Type: "object", Description: o.about, Properties: properties, Required: []string{o.name}, AdditionalProperties: jsonschema.FalseSchema,
		})
	}
	if names.Enum == nil {
		s.AnyOf = s.AnyOf[1:]
	}
	return s
}

// ArrivalsOf is how records are spread in time.
type ArrivalsOf struct{ chosen[arrivalsOption] }

type arrivalsOption interface{ arrivals() workload.Arrivals }

var arrivalsOptions = []option[arrivalsOption]{
	{"poisson", "Independently of each other.", func() arrivalsOption { return &poissonArrivals{} }},
	{"constant", "As evenly as can be.", func() arrivalsOption { return &constantArrivals{} }},
	{"bursts", "In bursts with pauses between them; the rate is the mean.", func() arrivalsOption { return &burstArrivals{OnShare: 0.2, Period: Duration(10e9)} }},
	{"diurnal", "More by day than by night.", func() arrivalsOption { return &diurnalArrivals{Amplitude: 0.6, Day: Duration(24 * 3600e9)} }},
}

// Names implements config.Choice.
func (a *ArrivalsOf) Names() []string { return namesOf(arrivalsOptions) }

// Choose implements config.Choice.
func (a *ArrivalsOf) Choose(name string) any { return a.choose(arrivalsOptions, name) }

// JSONSchema describes it.
func (ArrivalsOf) JSONSchema() *jsonschema.Schema { return choiceSchema(arrivalsOptions) }

type (
	poissonArrivals  struct{}
	constantArrivals struct{}
	burstArrivals    struct {
		OnShare     Share    `json:"onShare,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.2" jsonschema_description:"Share of the time. Default 0.2."`
		Period      Duration `json:"period,omitempty" positive:"true" jsonschema:"example=10s" jsonschema_description:"Of a burst and the pause after it. Default 10s."`
		Exponential bool     `json:"exponential,omitempty" jsonschema_description:"Lengths are random."`
	}
	diurnalArrivals struct {
		Amplitude Share    `json:"amplitude,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.6" jsonschema_description:"0.6, the default: from 0.4 to 1.6 times the rate."`
		Day       Duration `json:"day,omitempty" positive:"true" jsonschema:"example=24h" jsonschema_description:"Default 24h."`
		Start     Duration `json:"start,omitempty" jsonschema_description:"When the run begins, after the rise through the mean."`
	}
)

func (*poissonArrivals) arrivals() workload.Arrivals  { return workload.Poisson{} }
func (*constantArrivals) arrivals() workload.Arrivals { return workload.Constant{} }
func (a *burstArrivals) arrivals() workload.Arrivals {
	return workload.Bursts{On: float64(a.OnShare), Period: goDuration(a.Period), Exponential: a.Exponential}
}
func (a *diurnalArrivals) arrivals() workload.Arrivals {
	return workload.Diurnal{Amplitude: float64(a.Amplitude), Day: goDuration(a.Day), Start: goDuration(a.Start)}
}

// SizesOf is how large records are.
type SizesOf struct{ chosen[sizesOption] }

type sizesOption interface{ sizes() workload.Sizes }

var sizesOptions = []option[sizesOption]{
	{"fixed", "One size for all.", func() sizesOption { return new(fixedSize) }},
	{"uniform", "Any size from min to max.", func() sizesOption { return new(uniformSizes) }},
	{"lognormal", "Half are above the median, few far above it.", func() sizesOption { return new(logNormalSizes) }},
	{"quantiles", "As monitoring shows them: {0: 100B, 0.5: 400B, 1: 1MB}.", func() sizesOption { return new(sizeQuantiles) }},
}

// Names implements config.Choice.
func (s *SizesOf) Names() []string { return namesOf(sizesOptions) }

// Choose implements config.Choice.
func (s *SizesOf) Choose(name string) any { return s.choose(sizesOptions, name) }

// JSONSchema describes it.
func (SizesOf) JSONSchema() *jsonschema.Schema { return choiceSchema(sizesOptions) }

type (
	fixedSize    struct{ Size }
	uniformSizes struct {
		Min Size `json:"min"`
		Max Size `json:"max"`
	}
	logNormalSizes struct {
		Median Size    `json:"median" positive:"true" jsonschema:"example=800B"`
		Sigma  float64 `json:"sigma" jsonschema:"minimum=0,example=1" jsonschema_description:"Of the natural logarithm."`
		Max    Size    `json:"max,omitempty" positive:"true" jsonschema:"example=1MB"`
	}
	sizeQuantiles []workload.Quantile
)

func (f *fixedSize) sizes() workload.Sizes { return workload.FixedSize(f.Size) }
func (u *uniformSizes) sizes() workload.Sizes {
	return workload.UniformSizes{Min: int(u.Min), Max: int(u.Max)}
}
func (l *logNormalSizes) sizes() workload.Sizes {
	return workload.LogNormalSizes{Median: float64(l.Median), Sigma: l.Sigma, Max: int(l.Max)}
}
func (q *sizeQuantiles) sizes() workload.Sizes { return workload.Quantiles(*q) }

// SetEntry implements config.Entries.
func (q *sizeQuantiles) SetEntry(name, value string) error {
	share, err := quantileName(name)
	if err != nil {
		return err
	}
	var s Size
	if err := s.UnmarshalText([]byte(value)); err != nil {
		return err
	}
	*q = append(*q, workload.Quantile{Share: share, Bytes: int(s)})
	slices.SortStableFunc(*q, func(a, b workload.Quantile) int { return cmp.Compare(a.Share, b.Share) })
	return nil
}

// MarshalJSON writes them as they are read.
func (q sizeQuantiles) MarshalJSON() ([]byte, error) {
	var entries []byte
	for i, p := range q {
		if i > 0 {
			entries = append(entries, ',')
		}
		entries = append(entries, `"`+decimal(p.Share)+`":"`+Size(p.Bytes).String()+`"`...)
	}
	return []byte("{" + string(entries) + "}"), nil
}

// JSONSchema describes it.
func (sizeQuantiles) JSONSchema() *jsonschema.Schema { return quantileSchema(Size(0).JSONSchema()) }
