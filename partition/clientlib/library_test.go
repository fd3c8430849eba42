package clientlib_test

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// A new preset of a known library must be added to the table, or its users would get the steps for unknown libraries.
func TestPresetsOfALibrary(t *testing.T) {
	bySource := map[string]*clientlib.Library{}
	for _, c := range partition.Clients() {
		l := clientlib.Of(c)
		if first, seen := bySource[c.Source]; seen {
			assert.Check(t, l == first, "%s is not in the library %s", c.Name, first.Name)
		}
		bySource[c.Source] = l
		_, err := assignor.Parse(l.Assignor)
		assert.NilError(t, err, c.Name)
	}
}

func TestLookup(t *testing.T) {
	for name, want := range map[string]*clientlib.Library{
		"spring-kafka": clientlib.Java, "spring-hashcode": clientlib.Java, "ksqldb": clientlib.KafkaStreams,
		"kafka-streams": clientlib.KafkaStreams, "confluent-dotnet": clientlib.Librdkafka,
		"sarama-crc32": clientlib.Sarama, "franz-go-sarama-hasher": clientlib.FranzGo, "kafkajs-legacy": clientlib.KafkaJS,
	} {
		got, err := clientlib.Lookup(name)
		assert.Check(t, err == nil && got == want, name)
	}
	other, err := clientlib.Lookup("aiokafka")
	assert.NilError(t, err)
	assert.Check(t, !other.Known() && other.Assignor == "round-robin")
	for _, name := range []string{"", "flink", "sarrama"} {
		_, err := clientlib.Lookup(name)
		assert.Check(t, err != nil, name)
	}
}

// The values are the documented defaults, in the milliseconds that most libraries use. TestKafkaLibraries asks the
// libraries themselves, but needs a broker.
func TestLibraryDefaults(t *testing.T) {
	type defaults struct {
		pollRecords, deadline, maxDeadline, rebalance, discovery, metadataAge int64
		latest                                                                bool
	}
	want := map[string]defaults{
		"java":          {500, 300_000, math.MaxInt32, 300_000, 300_000, 300_000, true},
		"kafka-streams": {1000, 300_000, math.MaxInt32, 300_000, 300_000, 300_000, false},
		"librdkafka":    {1, 300_000, 86_400_000, 300_000, 300_000, 300_000, true},
		"sarama":        {0, 0, 0, 60_000, 600_000, 600_000, true},
		"franz-go":      {0, 0, 0, 0, 300_000, 300_000, false},
		"kafka-go":      {0, 0, 0, 0, 0, 15_000, false},
		"kafkajs":       {1, 30_000, 1_800_000, 60_000, 300_000, 300_000, true},
	}
	for _, l := range clientlib.All() {
		got := defaults{
			l.Poll.Records, l.Poll.Deadline.Milliseconds(), l.Poll.MaxDeadline.Milliseconds(),
			l.RebalanceWait.Milliseconds(), l.Discovery.Milliseconds(), l.MetadataAge.Milliseconds(), l.StartsAtLatest,
		}
		assert.Equal(t, got, want[l.Name], l.Name)
		// Package deploy has the overflow router for the producers of Java and franz-go.
		assert.Equal(t, l.Overflow, l == clientlib.Java || l == clientlib.KafkaStreams || l == clientlib.FranzGo, l.Name)
	}
	assert.Equal(t, clientlib.KafkaStreams.CommitInterval.Milliseconds(), int64(30_000))
	assert.Equal(t, clientlib.FranzGo.Share.Poll.Records, int64(500))
}

func TestLibrariesOutsideTheTable(t *testing.T) {
	for name, want := range map[string][2]string{
		"ruby-kafka": {"ruby-kafka", "round-robin"}, "kafka-python": {"kafka-python", "range"}, "jump": {"", "range"},
	} {
		client, err := partition.Lookup(name)
		assert.NilError(t, err)
		l := clientlib.Of(client)
		assert.Equal(t, [2]string{l.Title, l.Assignor}, want)
	}
}

func TestOfMember(t *testing.T) {
	const uuid = "-0f8fad5b-d9cb-469f-a165-708677289501"
	for id, want := range map[string]*clientlib.Library{
		"consumer-mail-2-14" + uuid: clientlib.Java, "rdkafka" + uuid: clientlib.Librdkafka,
		"sarama" + uuid: clientlib.Sarama, "kgo" + uuid: clientlib.FranzGo,
		"mail@host-1 (github.com/segmentio/kafka-go)" + uuid: clientlib.KafkaGo,
		"consumer-1" + uuid: nil, "consumer-mail-2" + uuid: nil, "rdkafka-1" + uuid: nil, "rdkafka": nil, "": nil,
	} {
		assert.Check(t, clientlib.OfMember("mail-2", id) == want, id)
	}
}
