package scenario_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

const plain = `name: plain
workload: {duration: 1m, rate: 10/s, users: {count: 10}}
consumers: {service: {rate: 10/s}}
`

func TestProperties(t *testing.T) {
	s := read(t, plain+`
kafka:
  producer: {linger.ms: 20, sasl.jaas.config: secret}
  consumer: {max.poll.records: 100, auto.offset.reset: EARLIEST, enable.auto.commit: false}
  transportDelay: 7ms
`, "kafka.consumer.max.poll.records=9", "kafka.consumer.fetch.min.bytes=2000")
	k := s.Cases()[0].Kafka
	assert.DeepEqual(t, []any{k.Linger, k.MaxPollRecords, k.FetchMinBytes, k.ResetLatest, k.CommitInterval, k.Delay},
		[]any{int64(20e6), int64(9), int64(2000), false, int64(0), int64(7e6)})
	assert.Equal(t, s.Cases()[0].Unkeyed.Linger.String(), "20ms")
	ignored := finding.Finding{Code: scenario.PropertyIgnored, Subject: "kafka.producer.sasl.jaas.config"}
	assert.Assert(t, slices.Equal(s.Findings(), []finding.Finding{ignored}), s.Findings())
	saved, err := json.Marshal(s)
	assert.NilError(t, err)
	assert.Assert(t, !strings.Contains(string(saved), "secret"))
}

func TestAssignorFromProperties(t *testing.T) {
	const class = "kafka.consumer.partition.assignment.strategy=org.apache.kafka.clients.consumer."
	for _, row := range []struct {
		set      string
		assignor scenario.Assignor
		protocol sim.Protocol
	}{
		{"name=default", "range", sim.Eager},
		{class + "CooperativeStickyAssignor", "cooperative-sticky", sim.Cooperative},
		{"kafka.consumer.group.protocol=consumer", "uniform", sim.ServerSide},
		{"consumers.assignor=uniform", "uniform", sim.ServerSide},
		{"kafka.consumer.group.protocol=consumer consumers.assignor=range", "server-range", sim.ServerSide},
		{"kafka.consumer.group.protocol=consumer kafka.consumer.group.remote.assignor=range", "server-range", sim.ServerSide},
	} {
		s := read(t, plain, strings.Fields(row.set)...)
		assert.Equal(t, s.Consumers.Assignor, row.assignor, row.set)
		config, err := bench.SetupOf(s.Cases()[0].Experiment)
		assert.NilError(t, err)
		assert.DeepEqual(t, config.Kafka, sim.DefaultKafka(row.protocol))
	}
}

func TestPropertyErrors(t *testing.T) {
	for _, row := range [][2]string{
		{"max.pol.records: 5", "t.yaml:4:37: kafka.consumer.max.pol.records: Kafka has no consumer property " +
			`"max.pol.records"; did you mean max.poll.records?`},
		{"linger.ms: 5", "move it to kafka.producer"},
		{"max.poll.records: 0", `"0" is not a whole number from 1`},
		{"session.timeout.ms: 10s", "use a value such as 45000"},
		{"auto.offset.reset: earlyest", "did you mean earliest?"},
		{"auto.offset.reset: 'by_duration:PT1H'", "by_duration is not simulated"},
		{"session.timeout.ms: 3000", "set kafka.consumer.heartbeat.interval.ms to 1000"},
		{"group.protocol: consumer, session.timeout.ms: 9000", "with kafka.broker.group.consumer.session.timeout.ms"},
		{"group.remote.assignor: uniform", "add group.protocol: consumer"},
	} {
		_, err := scenario.Read(strings.NewReader(plain+"kafka: {consumer: {"+row[0]+"}}"), "t.yaml", scenario.Options{})
		assert.ErrorContains(t, err, row[1])
	}
}
