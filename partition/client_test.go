package partition_test

import (
	"fmt"
	"testing"

	"strings"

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
		c, err := partition.Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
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
	kinesis, err := partition.Lookup("kinesis")
	if err != nil {
		t.Fatal(err)
	}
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
		c, err := partition.Lookup(row.client)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Allows(row.n); (err == nil) != (row.want == "") || err != nil && !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s with %d: %v, want %q", row.client, row.n, err, row.want)
		}
	}
}
