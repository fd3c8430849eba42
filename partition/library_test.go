package partition_test

import (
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
