package salting_test

import (
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

func TestTakesSuffix(t *testing.T) {
	const uuid = "123e4567-e89b-12d3-a456-426614174000"
	for _, c := range []struct {
		encoding, text string
		want           bool
	}{
		{"raw", "user-8831", true}, {"raw", "8831", true}, {"raw", "", true}, {"raw", uuid, true}, {"json", "zoë", true},
		{"raw", "\x00\x00\x00\x07", false}, {"raw", "\xc3(", false}, {"raw", `{"id":7}`, false}, {"int64", "7", false},
		{"uuid", uuid, false}, {"uuid-binary", uuid, false}, {"avro-string:1", "a", false}, {"hex", "61", false},
	} {
		e, err := partition.ParseKeyEncoding(c.encoding)
		if err != nil {
			t.Fatal(err)
		}
		key, err := e.AppendKey(nil, c.text)
		if err != nil || salting.TakesSuffix(key, e) != c.want {
			t.Errorf("%q as %s: want %v (error %v)", c.text, c.encoding, c.want, err)
		}
	}
	if salting.TakesSuffix(nil, partition.Raw) {
		t.Error("the null key takes a suffix")
	}
}

func TestChooseSalts(t *testing.T) {
	topic := func(name string, e partition.KeyEncoding) partition.Topic {
		client := client(t, name)
		return partition.Topic{Client: client, Encoding: e, Partitions: 12}
	}
	key := []byte("user-8831")

	// These salts come from an independent murmur2.
	salts, err := salting.ChooseSalts(topic("java", partition.Raw), key, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11})
	slices.Sort(salts)
	if want := []int{0, 1, 2, 3, 5, 6, 7, 12, 16, 20, 24, 28}; err != nil || !slices.Equal(salts, want) {
		t.Errorf("java: got %v, %v, want %v", salts, err, want)
	}

	// librdkafka hashes with CRC-32, and the salt of a JSON key is inside the quotes.
	partitions := []int{9, 2, 9, 4}
	want := make([]int, len(partitions))
	for i, p := range partitions {
		for crc32.ChecksumIEEE(fmt.Appendf(nil, `"bot#%d"`, want[i]))%12 != uint32(p) {
			want[i]++
		}
	}
	salts, err = salting.ChooseSalts(topic("librdkafka", partition.JSON), []byte(`"bot"`), partitions)
	if err != nil || !slices.Equal(salts, want) {
		t.Errorf("librdkafka: got %v, %v, want %v", salts, err, want)
	}

	for name, c := range map[string]struct {
		topic     partition.Topic
		partition int
	}{
		"no suffix":    {topic("java", partition.Hex), 0},
		"out of range": {topic("java", partition.Raw), 12},
		"round robin":  {topic("kafka-go", partition.Raw), 0},
	} {
		if salts, err := salting.ChooseSalts(c.topic, key, []int{c.partition}); err == nil {
			t.Errorf("%s: got %v, want an error", name, salts)
		}
	}
}

func TestChooseSaltsGivesUp(t *testing.T) {
	constant := partition.FromFunc("constant", func([]byte, int) int { return 0 })
	_, err := salting.ChooseSalts(partition.Topic{Client: constant, Partitions: 3}, []byte("a"), []int{0, 2})
	assert.ErrorContains(t, err, "the first 300 salts miss 1 of the partitions")
}
