package spreadcmd

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/reports/document"
)

var assignFiles = map[string]string{
	"four.csv": fourKeys, "two.csv": twoKeys, "offsets.txt": offsets, "topics.txt": twoTopics,
	"trace.csv": "time,key\n2026-01-05T12:00:00Z,a\n2026-01-05T12:00:09Z,b\n",
	"idle.txt":  "live:0:0\nlive:1:0\n",
	"pair.txt":  "live:0:50\nlive:1:40\nlive:2:5\nlive:3:5\n",
	"sizes.csv": "partition,bytes\n0,4000\n1,1000\n",
	"group.yaml": "name: g\ntopic: {partitions: [4]}\nconsumers: {count: 3, assignor: sticky, service: {rate: 80/s}}\n" +
		"workload: {replay: {trace: trace.csv}}\n",
}

func assign(t *testing.T, o AssignRequest, paths ...string) (*assignment.Comparison, error) {
	o.Source, _ = cmdtest.Reader(t, twoKeys)
	if o.Assignors == nil {
		o.Assignors = []assignor.Assignor{assignor.Range}
	}
	result, _, err := o.Run(t.Context(), paths)
	return result, err
}

func evenTopic(partitions int) []assignment.Topic {
	return []assignment.Topic{assignment.EvenTopic("orders", partitions)}
}

func TestAssignView(t *testing.T) {
	three := []assignor.Assignor{assignor.Range, assignor.RoundRobin, assignor.ByLoad}
	for name, c := range map[string]struct {
		paths   string
		request AssignRequest
	}{
		"inputs":  {"four.csv offsets.txt -", AssignRequest{Placement: on(3, 2), Consumers: []int{2}, Assignors: three}},
		"growing": {"", AssignRequest{Topics: evenTopic(3), Consumers: []int{2, 4}, Assignors: three[1:2]}},
		"varying": {"four.csv", AssignRequest{
			Placement: on(6).with(nil, placement.Bytes), Consumers: []int{3, 2}, Assignors: []assignor.Assignor{assignor.Uniform},
		}},
		"best": {"pair.txt", AssignRequest{Consumers: []int{2}, Assignors: three}},
		"idle": {"idle.txt", AssignRequest{Consumers: []int{1}}},
	} {
		t.Run(name, func(t *testing.T) {
			leave := inFolder(t, assignFiles)
			result, err := assign(t, c.request, strings.Fields(c.paths)...)
			assert.NilError(t, err)
			leave()
			d := AssignView(result)
			cmdtest.Golden(t, "assign-"+name, cmdtest.Transcript(t, d))
			assert.Assert(t, strings.Contains(cmdtest.Encode(t, document.JSON, d), "keyspread/assign/v1"))
		})
	}
}

func TestScenarioGivesTheGroup(t *testing.T) {
	inFolder(t, assignFiles)
	for want, o := range map[string]AssignRequest{"3 sticky": {}, "2 range": {Consumers: []int{2}, StatedAssignors: true}} {
		got, err := assign(t, o, "group.yaml")
		assert.NilError(t, err)
		assert.Equal(t, fmt.Sprint(len(got.Assignments[0].Consumers), " ", got.Assignments[0].Assignor), want)
	}
}

func TestAssignErrors(t *testing.T) {
	inFolder(t, assignFiles)
	two, topic := []int{2}, evenTopic(3)
	for _, c := range []struct {
		paths   string
		request AssignRequest
		want    string
	}{
		{"two.csv", AssignRequest{}, "--consumers is required"},
		{"", AssignRequest{Consumers: two}, "either INPUT"},
		{"two.csv", AssignRequest{Consumers: two, Topics: topic}, "either INPUT"},
		{"", AssignRequest{Consumers: two, Topics: topic, Placement: on(3)}, "--topic cannot be combined with --partitions"},
		{"", AssignRequest{Consumers: two, Topics: topic, Placement: on().with(presets(t, "java"), "")}, "with --client"},
		{"", AssignRequest{Consumers: two, Topics: topic, Placement: on().with(nil, placement.Bytes)}, "with --by"},
		{"", AssignRequest{Consumers: two, Topics: append(topic, topic...)}, "orders"},
		{"", AssignRequest{Consumers: two, Topics: append(evenTopic(99_998), topic...)}, "100,001 partitions, and the limit is 100,000"},
		{"", AssignRequest{Consumers: counts(1, 2001), Assignors: assignor.All()[:5], Topics: topic},
			"10,045,020 partitions and consumers together, and the limit is 3,000,000"},
		{"two.csv four.csv", AssignRequest{Consumers: two, Placement: on(2, 3, 4)}, "3 counts for 2 inputs"},
		{"two.csv sizes.csv", AssignRequest{Consumers: two}, "sizes.csv is measured in bytes, but earlier topics in records"},
		{"offsets.txt", AssignRequest{Consumers: two, Placement: on(4)}, "no keys to place"},
	} {
		_, err := assign(t, c.request, strings.Fields(c.paths)...)
		cmdtest.Fails(t, err, exit.Usage, c.want)
	}
	_, err := assign(t, AssignRequest{Consumers: two}, "topics.txt")
	cmdtest.Fails(t, err, exit.Failure, "spread KEYS -p 1")
}

func TestAssignUsesTheClientsRule(t *testing.T) {
	inFolder(t, assignFiles)
	for name, c := range map[string]struct {
		client, consumerClient string
		counts                 string // partitions of each consumer
		note                   string
	}{
		"the default":      {"java", "", "[3 3 2 2]", ""},
		"the producers'":   {"kafka-go-hash", "", "[2 3 2 3]", "With Kafka 4.2 or earlier"},
		"the consumers'":   {"java", "kafka-go", "[2 3 2 3]", "With Kafka 4.2 or earlier"},
		"Java's consumers": {"kafka-go-hash", "java", "[3 3 2 2]", ""},
		"the same as Java": {"sarama", "", "[3 3 2 2]", ""},
		"Kafka Streams":    {"java", "kafka-streams", "[3 3 2 2]", "its own task assignor"},
		"not Kafka's":      {"kinesis", "", "[3 3 2 2]", ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := AssignRequest{Placement: on(10).with(presets(t, c.client), ""), Consumers: []int{4}, ConsumerClient: c.consumerClient}
			result, err := assign(t, o, "four.csv")
			assert.NilError(t, err)
			var counts []int
			for _, consumer := range result.Assignments[0].Consumers {
				counts = append(counts, len(consumer.Partitions))
			}
			assert.Equal(t, fmt.Sprint(counts), c.counts)
			notes := fmt.Sprint(AssignView(result).Notes)
			assert.Check(t, strings.Contains(notes, c.note) && (notes == "[]") == (c.note == ""), notes)
		})
	}
}
