package main

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kadm"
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
	_, err = kadm.NewClient(client).AlterTopicConfigs(t.Context(), // The dead letters were recorded long ago.
		[]kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, "dlt")
	assert.NilError(t, err)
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

// Kafka's default retention is 7 days, and the dead letter is 6 days old.
func TestRedriveStatusFailsBeforeALoss(t *testing.T) {
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "dlt"))
	defer cluster.Close()
	address := cluster.ListenAddrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	assert.NilError(t, err)
	defer client.Close()
	written := time.Now().Add(-6 * 24 * time.Hour).Truncate(time.Second)
	loss := written.Add(7 * 24 * time.Hour)
	assert.NilError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "dlt", Timestamp: written}).FirstErr())
	status := func(code int, flags ...string) string {
		var stdout, stderr strings.Builder
		args := append([]string{"redrive", "status", "kafka://" + address + "/dlt"}, flags...)
		assert.Equal(t, run(t.Context(), args, nil, &stdout, &stderr), code, stderr.String())
		return stdout.String()
	}
	gauges := func(code int) map[string]float64 {
		path := filepath.Join(t.TempDir(), "dlt.prom")
		status(code, "-o", path)
		parser := expfmt.NewTextParser(model.LegacyValidation)
		families, err := parser.TextToMetricFamilies(strings.NewReader(readText(t, path)))
		assert.NilError(t, err)
		values := map[string]float64{}
		for name, family := range families {
			values[strings.TrimPrefix(name, "keyspread_dlt_")] = family.GetMetric()[0].GetGauge().GetValue()
		}
		return values
	}

	assert.Assert(t, strings.Contains(status(3), loss.UTC().Format(time.RFC3339)))
	before := gauges(3)
	assert.Equal(t, before["at_risk"], 1.0)
	assert.Equal(t, before["first_loss_timestamp_seconds"], float64(loss.Unix()))
	var result struct {
		Retention struct {
			FirstLoss        time.Time
			Setting, Command string
		}
	}
	assert.NilError(t, json.Unmarshal([]byte(status(3, "--format", "json")), &result))
	assert.Assert(t, result.Retention.FirstLoss.Equal(loss))
	assert.Equal(t, result.Retention.Command, "kafka-configs.sh --bootstrap-server "+address+
		" --alter --entity-type topics --entity-name dlt --add-config retention.ms=-1")

	name, value, _ := strings.Cut(result.Retention.Setting, "=")
	_, err = kadm.NewClient(client).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, "dlt")
	assert.NilError(t, err)
	after := gauges(0)
	_, hasDate := after["first_loss_timestamp_seconds"]
	assert.Assert(t, after["depth"] == 1 && after["at_risk"] == 0 && !hasDate)
}
