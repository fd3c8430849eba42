// Package prometheus writes the gauges of a document in Prometheus's text exposition format. It is a package of its own,
// so that a program which only prints tables does not link Prometheus and protobuf.
package prometheus

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/keyspread/keyspread/reports/document"
)

// Encode writes d.Gauges, after a comment for each blocker. It returns an error if d has no gauges, or if w fails.
func Encode(w io.Writer, d *document.Document) error {
	if len(d.Gauges) == 0 {
		return errors.New("this result has no Prometheus metrics; use another format")
	}
	for _, text := range d.Blockers() {
		if _, err := fmt.Fprintf(w, "# blocker: %s\n", document.EscapeText(text)); err != nil {
			return err
		}
	}
	families := map[string]*dto.MetricFamily{}
	for _, g := range d.Gauges {
		if families[g.Name] == nil {
			families[g.Name] = &dto.MetricFamily{Name: &g.Name, Help: &g.Help, Type: dto.MetricType_GAUGE.Enum()}
		}
		sample := &dto.Metric{Gauge: &dto.Gauge{Value: &g.Value}}
		for _, name := range slices.Sorted(maps.Keys(g.Labels)) {
			sample.Label = append(sample.Label, &dto.LabelPair{Name: &name, Value: new(document.EscapeControls(g.Labels[name]))})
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
