package scenario

import (
	"fmt"
	"strings"
	"text/template"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Comparison describes a scenario that compares key hashing, salting and isolation.
type Comparison struct {
	Name    string
	Source  string // key file (see [RelativeSource]) or distribution
	Mapping partition.Topic

	// Speed is the speed-up at which Source is replayed as a trace. If it is 0, the traffic is constant instead.
	Speed    float64
	Rate     units.RecordRate
	Duration units.Duration
	// RecordSize is the size of every record. It is 0 if the source has sizes, or if they do not matter.
	RecordSize units.Size

	Partitions, Consumers int
	ConsumerRate          units.Rate

	// Salted keys are each split over Salts consecutive partitions. Unlike a suffix, this works for every key encoding.
	Salted, Salts int
	Isolated      int // number of keys that get a partition of their own; 0 leaves out isolation

	// Keys optionally names the hottest keys, largest first. Without it, the simulator selects them by their
	// number of records, anew in each period.
	Keys []string
}

// hottest returns the YAML field that selects the n hottest keys.
func hottest(keys []string, n int) string {
	if n > len(keys) {
		return fmt.Sprint("top: ", n)
	}
	var names []string
	for _, key := range keys[:n] {
		names = append(names, quoted(key))
	}
	return "keys: [" + strings.Join(names, ", ") + "]"
}

var comparisonScenario = template.Must(template.New("scenario").Funcs(template.FuncMap{
	"quoted": quoted, "users": scenarioUsers, "hottest": hottest,
}).Parse(`name: {{quoted .Name}}
question: What do salting and isolation gain and cost?
workload:
{{- if .Speed}}
  replay: {trace: {{quoted .Source}}, speed: {{.Speed}}}
{{- else}}
  {{users .Source}}
  rate: {{.Rate}}
  duration: {{.Duration}}
{{- end}}
{{- if .RecordSize}}
  sizes: {fixed: {{.RecordSize}}}
{{- end}}
topic: {partitions: [{{.Partitions}}], client: {{quoted .Mapping.Client.Name}}, keyEncoding: {{quoted .Mapping.Encoding.String}}}
consumers:
{{- if ne .Consumers .Partitions}}
  count: {{.Consumers}}
{{- end}}
  service: {rate: {{.ConsumerRate}}, distribution: exponential}
strategies:
  - key-hash
  - salted: { {{- hottest .Keys .Salted}}, salts: {{.Salts}}, place: placed}
{{- if .Isolated}}
  - isolated: { {{- hottest .Keys .Isolated}}, partitions: {{.Isolated}}, place: round-robin}
{{- end}}
`))

// YAML returns the scenario file. It fails if Source is an invalid distribution.
func (c Comparison) YAML() (string, error) {
	var text strings.Builder
	err := comparisonScenario.Execute(&text, c)
	return text.String(), err
}
