package bench

import (
	"maps"
	"slices"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
)

// Arrivals is how records are spread in time.
type Arrivals struct {
	config.Selected[arrivalsOption]
}

type arrivalsOption interface{ arrivals() workload.Arrivals }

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
		OnShare     units.Share    `json:"onShare,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.2" jsonschema_description:"Share of the time. Default 0.2."`
		Period      units.Duration `json:"period,omitempty" positive:"true" jsonschema:"example=10s" jsonschema_description:"Of a burst and the pause after it. Default 10s."`
		Exponential bool           `json:"exponential,omitempty" jsonschema_description:"Lengths are random."`
	}
	diurnalArrivals struct {
		Amplitude units.Share    `json:"amplitude,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1,example=0.6" jsonschema_description:"0.6, the default: from 0.4 to 1.6 times the rate."`
		Day       units.Duration `json:"day,omitempty" positive:"true" jsonschema:"example=24h" jsonschema_description:"Default 24h."`
		Start     units.Duration `json:"start,omitempty" jsonschema_description:"When the run begins, after the rise through the mean."`
	}
)

func (*poissonArrivals) arrivals() workload.Arrivals  { return workload.Poisson{} }
func (*constantArrivals) arrivals() workload.Arrivals { return workload.Constant{} }
func (a *burstArrivals) arrivals() workload.Arrivals {
	return workload.Bursts{On: float64(a.OnShare), Period: time.Duration(a.Period), Exponential: a.Exponential}
}
func (a *diurnalArrivals) arrivals() workload.Arrivals {
	return workload.Diurnal{Amplitude: float64(a.Amplitude), Day: time.Duration(a.Day), Start: time.Duration(a.Start)}
}

// Sizes is how large records are.
type Sizes struct{ config.Selected[sizesOption] }

type sizesOption interface{ sizes() workload.Sizes }

var newSizes = config.NewOption[sizesOption]

var sizesOptions = config.Options[sizesOption]{
	newSizes("fixed", &fixedSize{}, "All records have the same size."),
	newSizes("uniform", &uniformSizes{}, "Sizes are uniformly distributed from min to max."),
	newSizes("lognormal", &logNormalSizes{}, "Sizes follow a log-normal distribution."),
	newSizes("quantiles", &sizeQuantiles{}, "Sizes by quantile, such as {0: 100B, 0.5: 400B, 1: 1MB}."),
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
	logNormalSizes struct {
		Median units.Size `json:"median" positive:"true" jsonschema:"example=800B"`
		Sigma  float64    `json:"sigma" jsonschema:"minimum=0,example=1" jsonschema_description:"Of the natural logarithm."`
		Max    units.Size `json:"max,omitempty" positive:"true" jsonschema:"example=1MB"`
	}
	sizeQuantiles struct{ Quantiles[units.Size] }
)

func (f *fixedSize) sizes() workload.Sizes { return workload.FixedSize(f.Size) }
func (u *uniformSizes) sizes() workload.Sizes {
	return workload.UniformSizes{Min: int(u.Min), Max: int(u.Max)}
}
func (l *logNormalSizes) sizes() workload.Sizes {
	return workload.LogNormalSizes{Median: float64(l.Median), Sigma: l.Sigma, Max: int(l.Max)}
}
func (q *sizeQuantiles) sizes() workload.Sizes {
	var points workload.Quantiles
	for _, share := range slices.Sorted(maps.Keys(q.Quantiles)) {
		points = append(points, workload.Quantile{Share: share, Bytes: int(q.Quantiles[share])})
	}
	return points
}

func (fixedSize) JSONSchema() *jsonschema.Schema {
	return &jsonschema.Schema{Type: "string", Pattern: units.SizePattern}
}

// Check implements config.Checker.
func (l *logNormalSizes) Check() (string, *config.Problem) {
	if l.Max > 0 && l.Max < l.Median {
		return "max", config.Problemf("write the larger number as max", "%s is below the median, %s", l.Max, l.Median)
	}
	return "", nil
}
