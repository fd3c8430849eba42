package partition_test

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// A new preset of a known library must be added to the table, or its users would get the steps for unknown libraries.
func TestPresetsOfALibrary(t *testing.T) {
	bySource := map[string]*partition.Library{}
	for _, c := range partition.Clients() {
		l := c.Library()
		if first, seen := bySource[c.Source]; seen {
			assert.Check(t, l == first, "%s is not in the library %s", c.Name, first.Name)
		}
		bySource[c.Source] = l
		_, err := assignor.Parse(l.Assignor)
		assert.NilError(t, err, c.Name)
	}
}

func TestLookupLibrary(t *testing.T) {
	for name, want := range map[string]*partition.Library{
		"spring-kafka": partition.Java, "spring-hashcode": partition.Java, "ksqldb": partition.KafkaStreams,
		"kafka-streams": partition.KafkaStreams, "confluent-dotnet": partition.Librdkafka,
		"sarama-crc32": partition.Sarama, "franz-go-sarama-hasher": partition.FranzGo, "kafkajs-legacy": partition.KafkaJS,
	} {
		got, err := partition.LookupLibrary(name)
		assert.Check(t, err == nil && got == want, name)
	}
	other, err := partition.LookupLibrary("aiokafka")
	assert.NilError(t, err)
	assert.Check(t, !other.Known() && other.Assignor == "round-robin")
	for _, name := range []string{"", "flink", "sarrama"} {
		_, err := partition.LookupLibrary(name)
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
	for _, l := range partition.Libraries() {
		got := defaults{
			l.Poll.Records, l.Poll.Deadline.Milliseconds(), l.Poll.MaxDeadline.Milliseconds(),
			l.RebalanceWait.Milliseconds(), l.Discovery.Milliseconds(), l.MetadataAge.Milliseconds(), l.StartsAtLatest,
		}
		assert.Equal(t, got, want[l.Name], l.Name)
		// Package deploy has the overflow router for the producers of Java and franz-go.
		assert.Equal(t, l.Overflow, l == partition.Java || l == partition.KafkaStreams || l == partition.FranzGo, l.Name)
	}
	assert.Equal(t, partition.KafkaStreams.CommitInterval.Milliseconds(), int64(30_000))
	assert.Equal(t, partition.FranzGo.Share.Poll.Records, int64(500))
}

func TestLibrariesOutsideTheTable(t *testing.T) {
	for name, want := range map[string][2]string{
		"ruby-kafka": {"ruby-kafka", "round-robin"}, "kafka-python": {"kafka-python", "range"}, "jump": {"", "range"},
	} {
		l := lookup(t, name).Library()
		assert.Equal(t, [2]string{l.Title, l.Assignor}, want)
	}
}
