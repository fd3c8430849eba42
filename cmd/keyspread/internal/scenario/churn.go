package scenario

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition"
)

// churnScenario adds partitions while a backlog exists. The consumer is paused until the requested
// lag builds up. The busiest partition then runs at 50% utilisation, so the lag drains before the
// run ends.
var churnScenario = template.Must(template.New("scenario").Parse(
	`# The topic grows from {{.From}} to {{.To}} partitions. Consumers pause until the
# busiest partition has a lag of about {{.Waiting}}.
name: from-{{.From}}-to-{{.To}}
question: What does it cost to grow from {{.From}} to {{.To}} partitions with a lag of {{.Waiting}}?
workload:
  duration: {{.Duration}}
  warmup: {{.At}} # measure latency only after the change
  rate: {{.Rate}} # assumes 50% utilisation of the busiest partition
  {{.Users}}
topic: {partitions: [{{.From}}], client: {{.Client}}, keyEncoding: {{.KeyEncoding}}}
consumers: # one consumer with a queue for each partition
  model: fifo # ideal queues, as in the estimate of churn
  count: 1
  parallelPartitions: true
  service: {rate: {{.Service}}}
  changes: [{at: 0s, consumer: 0, stop: true, until: {{.At}}}]
changes: [{at: {{.At}}, partitions: {{.To}}}]
migrations: [at-once, drain-first, new-topic]
`))

// FromChurn returns a YAML scenario that simulates a partition increase with the lag and drain
// rate in r.Effects. The source is a key file (see [RelativeSource]) or a distribution.
func FromChurn(r *placement.Movement, source string) (string, error) {
	perPartition := make([]int64, r.From.Partitions)
	for _, f := range r.Flow {
		perPartition[f.From] += f.Records
	}
	fullest := float64(slices.Max(perPartition))
	switch {
	case !r.SameMapping || r.To.Partitions <= r.From.Partitions:
		return "", errors.New("only adding partitions can be simulated; keep the client and key encoding")
	case r.Effects == nil:
		return "", fmt.Errorf("%s does not write to a topic", r.From.Client.Name)
	case r.Effects.Parameters.Lag == 0 || r.Effects.Parameters.DrainRate == 0:
		return "", errors.New("the lag and drain rate are required; set --lag and --consumer-rate")
	case fullest == 0:
		return "", errors.New("no records are partitioned by key")
	}
	users, err := scenarioUsers(source)
	if err != nil {
		return "", err
	}
	lag, service := r.Effects.Parameters.Lag, r.Effects.Parameters.DrainRate
	wait := math.Ceil(float64(lag) / (service / 2) * 1000) // milliseconds to build up the lag
	if wait > maxWaitMillis {
		return "", fmt.Errorf("%s at %g/s take too long to simulate", units.Plural(lag, "record"), service)
	}
	at := units.Duration(wait * 1e6)
	rate := service / 2 * float64(r.Records) / fullest
	var text bytes.Buffer
	err = churnScenario.Execute(&text, map[string]any{
		"From": r.From.Partitions, "To": r.To.Partitions, "Client": quoted(r.From.Client.Name),
		"KeyEncoding": quoted(r.From.Encoding.String()),
		"Waiting":     units.Plural(lag, "record"), "Users": users, "At": at, "Duration": 3 * at,
		"Rate": units.RecordRate(units.Round(rate, 4)), "Service": units.RecordRate(service),
	})
	if err != nil {
		return "", err
	}
	// Churn itself allows values that a scenario file does not, such as more than 10,000 partitions. Reading the text
	// back ensures that simulate will accept the file. A single key stands in for the input, which is not read again.
	var keys partition.KeyTable
	if _, err := keys.Add([]byte("any"), 1, 0, 0); err != nil {
		return "", err
	}
	if _, err := Read(bytes.NewReader(text.Bytes()), "scenario", Options{Sample: &traffic.Traffic{Keys: &keys}}); err != nil {
		if invalid := (*config.Error)(nil); errors.As(err, &invalid) { // The user never sees this file, so omit the position.
			err = fmt.Errorf("the scenario would be invalid: %s: %s", invalid.Field, invalid.Problem)
		}
		return "", err
	}
	return text.String(), nil
}

// maxWaitMillis limits the initial pause to half a year.
const maxWaitMillis = 365 * 24 * 3600 * 1000 / 2

// scenarioUsers returns the workload field for a key file or distribution.
func scenarioUsers(source string) (string, error) {
	if !traffic.IsKeySpace(source) {
		return "profile: " + quoted(source), nil
	}
	d, err := traffic.ParseKeySpace(source)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("users: {count: %d, distribution: %s}", d.KeyCount, quoted(d.Users().Shape().String())), nil
}

// quoted returns a YAML string.
func quoted(text string) string {
	b, err := json.Marshal(text)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// RelativeSource returns the name by which a scenario saved in file refers to a key source.
func RelativeSource(file, source string) (string, error) {
	switch {
	case source == "-":
		return "", errStdin
	case strings.HasPrefix(source, ExamplePrefix), traffic.IsKeySpace(source), filepath.IsAbs(source),
		strings.Contains(source, "://"), slices.Contains(Examples(), source):
		return source, nil
	}
	if named, err := filepath.Rel(filepath.Dir(file), source); err == nil {
		return filepath.ToSlash(named), nil
	}
	return filepath.Abs(source)
}
