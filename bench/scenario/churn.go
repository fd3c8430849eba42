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

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// churnScenario is a change of partition count with records waiting. The consumer
// stands still until as many wait as are wanted. The fullest partition is sent half of
// what its consumer handles, so that these are done within half of that time; the run
// lasts as long again.
var churnScenario = template.Must(template.New("scenario").Parse(`# What becomes of the records that wait when {{.From}} partitions become {{.To}}? Consumers stand
# still until about {{.Waiting}} wait on the fullest partition.
name: from-{{.From}}-to-{{.To}}
question: {{.From}} partitions become {{.To}} while {{.Waiting}} wait on the fullest. What does each way to do it cost?
workload:
  duration: {{.Duration}}
  warmup: {{.At}} # latencies are those of records that are sent after the change
  rate: {{.Rate}} # assumed: the fullest partition gets half of what its consumer handles
  {{.Users}}
topic: {partitions: [{{.From}}], client: {{.Client}}, keyEncoding: {{.KeyEncoding}}}
consumers: # one member with a thread for each partition
  members: 1
  threads: per-partition
  service: {rate: {{.Service}}}
  changes: [{at: 0s, member: 0, stop: true, until: {{.At}}}]
changes: [{at: {{.At}}, partitions: {{.To}}}]
migrations: [at-once, drain-first, new-topic]
`))

// Scenario returns the change as a scenario for [ReadScenario], which is YAML: the lag
// and the rate of the effects' parameters, and keys from a source as it is named there,
// a file or a distribution.
func FromChurn(r *placement.Churn, source string) (string, error) {
	perPartition := make([]int64, r.From.Partitions)
	for _, f := range r.Flow {
		perPartition[f.From] += f.Records
	}
	fullest := float64(slices.Max(perPartition))
	switch {
	case !r.SameMapping || r.To.Partitions <= r.From.Partitions:
		return "", errors.New("only a topic that gets more partitions can be simulated, with one client and key encoding")
	case r.Effects == nil:
		return "", fmt.Errorf("%s writes no topic", r.From.Client)
	case r.Effects.Parameters.Lag == 0 || r.Effects.Parameters.DrainRate == 0:
		return "", errors.New("no records wait, or the rate at which they are worked off is unknown")
	case fullest == 0:
		return "", errors.New("no record is placed by its key")
	}
	users, err := scenarioUsers(source)
	if err != nil {
		return "", err
	}
	lag, service := r.Effects.Parameters.Lag, r.Effects.Parameters.DrainRate
	wait := math.Ceil(float64(lag) / (service / 2) * 1000) // until so many are there, in milliseconds
	if wait > maxWaitMillis {
		return "", fmt.Errorf("%s at %g a second take more than a year to be worked off", units.Plural(lag, "record"), service)
	}
	at := units.Duration(wait * 1e6)
	rate := service / 2 * float64(r.Records) / fullest
	unit := math.Pow10(int(math.Log10(rate)) - 3) // four digits are enough
	var text bytes.Buffer
	err = churnScenario.Execute(&text, map[string]any{
		"From": r.From.Partitions, "To": r.To.Partitions, "Client": quoted(r.From.Client), "KeyEncoding": quoted(r.From.KeyEncoding),
		"Waiting": units.Plural(lag, "record"), "Users": users, "At": at, "Duration": 3 * at,
		"Rate": units.RecordRate(math.Round(rate/unit) * unit), "Service": units.RecordRate(service),
	})
	if err != nil {
		return "", err
	}
	var keys partition.KeyTable
	if _, err := keys.Add([]byte("any"), 1, 0, 0); err != nil {
		return "", err
	}
	if _, err := Read(bytes.NewReader(text.Bytes()), "scenario", Options{Profile: &keys}); err != nil {
		if invalid := (*config.Error)(nil); errors.As(err, &invalid) { // nobody has its lines
			err = fmt.Errorf("it would have %s: %s", invalid.Field, invalid.Problem)
		}
		return "", err
	}
	return text.String(), nil
}

// maxWaitMillis is half a year in milliseconds, since records come half as fast as they
// are worked off.
const maxWaitMillis = 365 * 24 * 3600 * 1000 / 2

// scenarioUsers returns the field of a workload that has the keys of a source.
func scenarioUsers(source string) (string, error) {
	if !workload.IsKeySpace(source) {
		return "profile: " + quoted(source), nil
	}
	d, err := workload.ParseKeySpace(source)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("users: {count: %d, distribution: %s}", d.KeyCount, quoted(d.Distribution.String())), nil
}

// quoted returns a text as a scenario writes it, where $NAME is a variable.
func quoted(text string) string {
	b, err := json.Marshal(text)
	if err != nil {
		panic(err) // no text fails
	}
	return strings.ReplaceAll(string(b), "$", "$$")
}

// RelativeSource returns the name by which a scenario saved in file refers to a key source.
func RelativeSource(file, source string) (string, error) {
	switch {
	case source == "-":
		return "", errStdin
	case strings.HasPrefix(source, ExamplePrefix), workload.IsKeySpace(source), filepath.IsAbs(source):
		return source, nil
	}
	if named, err := filepath.Rel(filepath.Dir(file), source); err == nil {
		return filepath.ToSlash(named), nil
	}
	return filepath.Abs(source)
}
