package main

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
)

// The topic has dead letters that the Java libraries wrote. Package redrivecmd tests run on real servers.
func TestRedriveCommands(t *testing.T) {
	cluster := kfake.MustCluster(kfake.SeedTopics(1, "dlt", "empty"))
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	assert.NilError(t, err)
	defer client.Close()
	var letters map[string]*kgo.Record
	assert.NilError(t,
		json.Unmarshal([]byte(readText(t, "../../bench/consumer/deadletter/headers/testdata/letters.json")), &letters))
	for _, name := range slices.Sorted(maps.Keys(letters)) {
		letters[name].Topic = "dlt"
		assert.NilError(t, client.ProduceSync(t.Context(), letters[name]).FirstErr())
	}
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "policy.yaml"), `{name: p, approvedBy: on-call, service: billing, class: defect,
  from: 2026-03-01T10:00:00Z, to: 2026-03-01T11:00:00Z, max: 5}`)
	expand := strings.NewReplacer("@", "kafka://"+cluster.ListenAddrs()[0]+"/", "$J", "--journal DIR/journal").Replace
	const schema = " --value-schema ../../bench/consumer/examples/payments/payment.schema.json"
	for _, c := range []struct {
		command, output string
		code            int
	}{
		{"status @empty", "has 0 unresolved records", 0},
		{"status @dlt", "has 39 unresolved records", 0},
		{"status @dlt --format csv", "org.apache.kafka.connect.errors.DataException", 0},
		{"status @dlt --format csv", "serializer.DeserializationException", 0},
		{"status @dlt", "The time of the failure is unknown", 0},
		{"status @dlt $J", "does not exist yet", 0},
		{"approve @dlt $J --policy DIR/policy.yaml", `No record has class "defect"`, 0},
		{"archive @dlt $J --all --reason x", "Dry run: 39 records", 0},
		{"archive @dlt dlt/0/0 dlt/0/2 $J --reason x --execute", "Archived 2 records", 0},
		{"archive @dlt dlt/0/0 $J --reason x --settled", "add --store", 2},
		{"approve @dlt $J --all --reason x", "Approved 37 records", 0},
		{"status @empty $J", `not of topic "empty"`, 1},
		{"run @dlt $J" + schema, "add --store", 2},
		{"run @dlt $J --store redis://127.0.0.1:1", "add --value-schema", 2},
		{"run @dlt $J --store redis://127.0.0.1:1 --execute" + schema, "dedup store: redis: connect", 1},
		{"status @dlt $J --store redis://127.0.0.1:1", "dedup store: redis: connect", 1},
		{"status @dlt $J --lookup p:{key}", "add --store", 2},
		{"status @dlt $J -o DIR/dlt.prom", "", 0},
		{"status @dlt $J", "The journal is intact.", 0},
		{"status @dlt $J", "Measured in topic dlt", 0},
		{"status kafka://demo/payments.dlt $J", `but this is the cluster "keyspread-demo"`, 1},
		{"approve kafka://demo/payments.dlt --journal DIR/demo --all --reason x", "Approved 200 records", 0},
		{"status @dlt --journal DIR/demo", `belongs to the cluster "keyspread-demo"`, 1},
	} {
		var output strings.Builder
		args := strings.Fields("redrive " + expand(c.command))
		for i := range args {
			args[i] = strings.Replace(args[i], "DIR", dir, 1)
		}
		code := run(t.Context(), args, nil, &output, &output)
		assert.Assert(t, code == c.code && strings.Contains(output.String(), c.output), "%s: exit code %d:\n%s", c.command,
			code, &output)
	}

	file, err := os.Open(filepath.Join(dir, "dlt.prom"))
	assert.NilError(t, err)
	defer file.Close()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(file)
	assert.NilError(t, err)
	for name, want := range map[string]float64{"depth": 37, "class_depth": 37, "records": 39} {
		sum := 0.0
		for _, sample := range families["keyspread_dlt_"+name].GetMetric() {
			sum += sample.GetGauge().GetValue()
		}
		assert.Equal(t, sum, want, name)
	}
}
