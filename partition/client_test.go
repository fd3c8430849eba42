package partition_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
)

// TestCheckValues checks reference partitions for five keys at 6, 12 and 50 partitions.
func TestCheckValues(t *testing.T) {
	keys := []string{"user-1042", "user-8831", "user-2207", "user-77519", ""}
	const any = "any"
	rows := map[string][]string{
		"java":                        {"4 4 24", "3 3 1", "1 7 11", "0 6 24", "3 9 31"},
		"librdkafka-murmur2":          {"4 4 24", "3 3 1", "1 7 11", "0 6 24", "3 9 31"},
		"franz-go":                    {"4 4 24", "3 3 1", "1 7 11", "0 6 24", "3 9 31"},
		"kafkajs":                     {"4 4 24", "3 3 1", "1 7 11", "0 6 24", "3 9 31"},
		"librdkafka":                  {"3 9 15", "4 10 26", "4 10 4", "0 0 36", any},
		"librdkafka-consistent":       {"3 9 15", "4 10 26", "4 10 4", "0 0 36", "0 0 0"},
		"kafka-go-crc32":              {"3 9 15", "4 10 26", "4 10 4", "0 0 36", any},
		"ruby-kafka":                  {"3 9 15", "4 10 26", "4 10 4", "0 0 36", "0 0 0"},
		"sarama":                      {"0 6 24", "1 1 1", "4 4 18", "4 4 8", "3 3 35"},
		"kafka-go-hash":               {"0 6 24", "1 1 1", "4 4 18", "4 4 8", "3 3 35"},
		"librdkafka-fnv1a":            {"0 6 24", "1 1 1", "4 4 18", "4 4 8", "3 3 35"},
		"sarama-reference":            {"0 6 24", "1 1 1", "4 4 18", "4 4 8", "5 5 13"},
		"franz-go-sarama-hasher":      {"0 6 24", "1 1 1", "4 4 18", "4 4 8", "1 1 11"},
		"kafkajs-legacy":              {"4 4 28", "2 8 48", "1 1 39", "1 1 17", "0 0 34"},
		"spring-hashcode":             {"3 3 19", "4 4 12", "1 1 13", "5 11 47", "0 0 0"},
		"pulsar-java":                 {"3 3 19", "4 4 12", "1 1 13", "5 11 47", "0 0 0"},
		"unmasked-murmur2":            {"0 0 22", "3 3 1", "3 3 9", "0 6 24", "3 9 31"},
		"kinesis":                     {"1 2 9", "1 2 10", "1 3 12", "0 1 5", any},
		"flink":                       {"3 6 26", "5 11 48", "2 5 22", "4 9 41", "-"},
		"kafka-go-murmur2-consistent": {"4 4 24", "3 3 1", "1 7 11", "0 6 24", "3 9 31"},
	}
	for name, want := range rows {
		c := lookup(t, name)
		for i, key := range keys {
			if want[i] == "-" {
				continue
			}
			got := fmt.Sprint(c.Place([]byte(key), 6), c.Place([]byte(key), 12), c.Place([]byte(key), 50))
			if !c.Place([]byte(key), 6).Decided() {
				got = any
			}
			if got != want[i] {
				t.Errorf("%s %q at 6, 12, 50: got %s, want %s", name, key, got, want[i])
			}
		}
	}
}

// TestKinesisKeyLength checks that the limit of 256 applies to characters, not bytes.
func TestKinesisKeyLength(t *testing.T) {
	kinesis := lookup(t, "kinesis")
	for text, allowed := range map[string]bool{
		strings.Repeat("a", 256): true, strings.Repeat("a", 257): false,
		strings.Repeat("é", 256): true, strings.Repeat("é", 257): false,
	} {
		if got := kinesis.Place([]byte(text), 12); got.Decided() != allowed {
			t.Errorf("%d bytes: %v, want allowed %v (%s)", len(text), got, allowed, kinesis.UnplacedReason([]byte(text)))
		}
	}
}

func TestSystemLimits(t *testing.T) {
	for _, row := range []struct {
		client string
		n      int
		want   string
	}{
		{"flink", 32768, ""}, {"flink", 32769, "flink has at most 32768 subtasks, not 32769"},
		{"java", partition.MaxPartitions, ""}, {"java", 0, "out of range"},
	} {
		c := lookup(t, row.client)
		if err := c.Allows(row.n); (err == nil) != (row.want == "") || err != nil && !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s with %d: %v, want %q", row.client, row.n, err, row.want)
		}
	}
}

func TestUnplacedReason(t *testing.T) {
	kinesis := lookup(t, "kinesis")
	for _, row := range []struct {
		client *partition.Client
		key    []byte
		want   string
	}{
		{kinesis, []byte("a"), ""},
		{lookup(t, "librdkafka-consistent"), nil, ""},
		{lookup(t, "kafka-go"), []byte("a"), "round robin"},
		{kinesis, nil, "a null key is not allowed"},
		{kinesis, []byte{}, "an empty key is not allowed"},
		{kinesis, []byte{0xff}, "not valid UTF-8"},
		{kinesis, make([]byte, 257), "longer than 256 characters"},
		{lookup(t, "flink").ForEncoding(partition.Int64), []byte("abc"), "3 bytes long instead of 8"},
	} {
		assert.Equal(t, row.client.UnplacedReason(row.key), row.want)
	}
}

// The hashes of "abc" are from Kafka's UtilsTest and from RFC 1321, in decimal.
func TestRawHash(t *testing.T) {
	for name, want := range map[string]string{"java": "479470107", "kinesis": "191415658344158766168031473277922803570"} {
		digest, _ := lookup(t, name).Digest([]byte("abc"))
		assert.Equal(t, lookup(t, name).Raw(digest, 12), want)
	}
}

func TestClientWithoutPartitioner(t *testing.T) {
	assert.ErrorContains(t, (*partition.Client)(nil).Allows(1), "has no partitioner")
	assert.ErrorContains(t, new(partition.Client).Allows(1), "has no partitioner")
	assert.ErrorContains(t, partition.FromFunc("", nil).Allows(1), `"custom" has a nil function`)
}

// A preset that is named after its library is that library's default.
func TestPresetProperties(t *testing.T) {
	defaults := []string{
		"java", "librdkafka", "franz-go", "sarama", "kafka-go", "kafka-python", "aiokafka", "kafkajs", "ruby-kafka",
		"pulsar-java", "pulsar-go", "flink", "kinesis",
	}
	bits := map[string]int{"flink": 31, "kinesis": 128}
	for _, c := range partition.Clients() {
		assert.Equal(t, c.Default, slices.Contains(defaults, c.Name), c.Name)
		assert.Equal(t, c.Explicit, c.Name == "spring-hashcode", c.Name)
		assert.Check(t, c.IgnoresKey() || c.HashBits() == cmp.Or(bits[c.Name], 32), c.Name)
	}
	assert.Check(t, partition.Jump().Custom && partition.FromFunc("mine", nil).Custom)
}

func TestLookupSuggests(t *testing.T) {
	const nothingNear = "the most common are java, librdkafka, sarama, franz-go and kafkajs"
	for name, want := range map[string]string{
		"Java":            `names are lower case, want "java"`,
		"jxvx":            "did you mean java?", // Four letters allow two edits,
		"jxxx":            nothingNear,          // but not three.
		"kines":           "did you mean kinesis?",
		"inesi":           "did you mean kinesis?",
		"xxflink":         "did you mean flink?",
		"juma":            "did you mean jump, java?", // The nearer name comes first.
		"flink-connector": "did you mean flink?",
		"confluent":       "did you mean confluent-dotnet, confluent-go, confluent-kafka-dotnet, confluent-kafka-go?",
	} {
		_, err := partition.Lookup(name)
		assert.Error(t, err, fmt.Sprintf("unknown client %q: %s", name, want))
	}
}

func TestTopicJSON(t *testing.T) {
	text, err := json.Marshal([]partition.Topic{{}, partition.Topic{Encoding: partition.Int64}.WithDefaults().Resized(6)})
	assert.NilError(t, err)
	assert.Equal(t, string(text), `[null,{"client":"java","partitions":6,"keyEncoding":"int64","unit":"partition"}]`)
}

func TestPlacementIsAPartitionOrARule(t *testing.T) {
	first := lookup(t, "java").Place([]byte("a"), 1)
	assert.Equal(t, fmt.Sprint(first, first.Rule()), "0 hashed")
	null := lookup(t, "java").Place(nil, 1)
	assert.Equal(t, null.String(), "sticky")
	assert.Equal(t, fmt.Sprint(null.Partition()), "0 false")
	assert.Equal(t, partition.Rule(99).String(), "Rule(99)")
}
