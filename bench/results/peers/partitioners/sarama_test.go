package partitioners

import (
	"bytes"
	"testing"

	"github.com/IBM/sarama"

	"github.com/keyspread/keyspread/partition"
)

// FuzzSarama checks that each preset places keys as the partitioner of sarama that it stands for.
func FuzzSarama(f *testing.F) {
	for i, key := range []string{
		"", "21", "foobar", "a-little-bit-long-string", "user-1042", "a\x00b", "\xc3\x28",
		// These keys have hashes at the limits of an int32.
		"\xa7\xd6\x50\x6c", "\x33\x34\xf6\xa5", "\xa5\xd4\x30\x5c", "\x02\x7d\x53\x43", "\xe3\x87\x18\x44", "\x03\x9d\x77\xd8",
		"\x4e\x85\xec\x36", "\xff\xff\xff\xff", "\x9d\x0a\xd9\x6d",
		"1468509572224", "user-596894489", "user-1289048077", "user-1227980079", "user-5059189685",
	} {
		f.Add([]byte(key), uint32(i))
	}
	for length := 1; length <= 40; length++ {
		f.Add(bytes.Repeat([]byte{0x80 + byte(length)}, length), uint32(length)<<24)
	}
	partitioners := map[string]sarama.Partitioner{
		"sarama":           sarama.NewHashPartitioner("t"),
		"sarama-reference": sarama.NewReferenceHashPartitioner("t"),
		"sarama-crc32":     sarama.NewConsistentCRCHashPartitioner("t"),
		"sarama-murmur2":   sarama.NewMurmur2Partitioner("t"),
	}
	f.Fuzz(func(t *testing.T, key []byte, count uint32) {
		key = append([]byte{}, key...) // never null
		for name, partitioner := range partitioners {
			client, err := partition.Lookup(name)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range []int{int(count%partition.MaxPartitions) + 1, 1, 2, 3, 7, 12, 97, 840, 1024, partition.MaxPartitions} {
				want, err := partitioner.Partition(&sarama.ProducerMessage{Key: sarama.ByteEncoder(key)}, int32(n))
				if err != nil {
					t.Fatal(err)
				}
				if got := client.Place(key, n); got != partition.Placement(want) {
					t.Errorf("%s, key %x, %d partitions: got %v, want %d", name, key, n, got, want)
				}
			}
		}
	})
}
