package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
)

func TestGenerateAndVerifyOnCluster(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(3, "orders"))
	assert.NilError(t, err)
	defer cluster.Close()
	address := cluster.ListenAddrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	assert.NilError(t, err)
	defer client.Close()
	const scenario = `{name: s, workload: {duration: 200ms, rate: 100/s, arrivals: constant, users: {count: 50}},
  consumers: {count: 1, service: {rate: 1000/s}}, kafka: {consumer: {auto.commit.interval.ms: 100}}}`
	for _, c := range []struct {
		command, output string
		code            int
		records         int64 // in all topics afterwards
	}{
		{"generate - --topic orders -b ADDRESS", `has 3 partitions, but the scenario has 12; add -p 3`, 1, 0},
		{"generate - --topic order -b ADDRESS", `did you mean "orders"?`, 1, 0},
		{"generate - --topic orders -b ADDRESS -p 3 --dry-run", "would write 20 records", 0, 0},
		{"generate - --topic kafka://ADDRESS/orders -p 3", "acknowledged 20 records", 0, 20},
		{"verify - -b ADDRESS", "Measured: franz-go clients on " + address, 0, 20},
		{"verify -", "not a real broker", 0, 20},
	} {
		var output strings.Builder
		args := strings.Fields(strings.ReplaceAll(c.command, "ADDRESS", address))
		code := run(t.Context(), args, strings.NewReader(scenario), &output, &output)
		assert.Assert(t, code == c.code && strings.Contains(output.String(), c.output), "%s: exit code %d:\n%s", c.command,
			code, &output)
		ends, err := kadm.NewClient(client).ListEndOffsets(t.Context())
		assert.NilError(t, err)
		var records int64
		ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
		assert.Equal(t, records, c.records, c.command)
	}
}
