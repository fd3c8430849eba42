package reports

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// A Gauge is one Prometheus sample. Samples with the same name must have the same help text.
type Gauge struct {
	Name, Help string            // the metric's name, and its HELP line
	Labels     map[string]string // values by label name; may be nil
	Value      float64           // in the unit that Name ends with
}

func encodePrometheus(w io.Writer, d *Document) error {
	if len(d.Gauges) == 0 {
		return errors.New("this result has no Prometheus metrics; use another format")
	}
	for _, text := range d.Blockers() {
		fmt.Fprintf(w, "# blocker: %s\n", EscapeText(text))
	}
	families := map[string]*dto.MetricFamily{}
	for _, g := range d.Gauges {
		if families[g.Name] == nil {
			families[g.Name] = &dto.MetricFamily{Name: &g.Name, Help: &g.Help, Type: dto.MetricType_GAUGE.Enum()}
		}
		sample := &dto.Metric{Gauge: &dto.Gauge{Value: &g.Value}}
		for _, name := range slices.Sorted(maps.Keys(g.Labels)) {
			sample.Label = append(sample.Label, &dto.LabelPair{Name: &name, Value: new(EscapeControls(g.Labels[name]))})
		}
		families[g.Name].Metric = append(families[g.Name].Metric, sample)
	}
	for _, name := range slices.Sorted(maps.Keys(families)) {
		if _, err := expfmt.MetricFamilyToText(w, families[name]); err != nil {
			return err
		}
	}
	return nil
}
