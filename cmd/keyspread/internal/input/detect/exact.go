package detect

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// unseenPartitions is the number of partition counts to try above the highest observed partition.
const unseenPartitions = 1024

// Exact returns a client, key encoding and partition count that explain every key. It reports
// false if none does, or if the match could be chance (see [Alpha]). It prefers default
// partitioners and ignores the counts given to [New].
//
// Unlike [Detector.Verdict], it finds the partition count even if the sample covers only one
// partition. It does not detect a mix of clients.
func (d *Detector) Exact() (best partition.Topic, found bool) {
	if len(d.keys) == 0 || len(d.several) > 0 {
		return best, false
	}
	encodings := d.encodings
	if d.anyEncoding {
		encodings = slices.Concat(encodings, otherEncodings)
	}
	// A wrong mapping to n partitions fits k keys with probability n^-k.
	required := math.Log(float64(len(d.clients)*len(encodings)) * unseenPartitions / Alpha)
	for _, encoding := range encodings {
		keys := d.encode(encoding)
		for _, client := range d.defaultsFirst() {
			if keys == nil || hashesObjects(client) {
				continue
			}
			first, rule := client.Digest(keys[0])
			for i := range min(unseenPartitions, partition.MaxPartitions-d.highest) {
				n := d.highest + 1 + i
				if rule == partition.Hashed && client.Reduce(first, n) != int(d.seen[0]) {
					continue // One hash of one key rules out nearly every count.
				}
				if evidence := float64(len(keys)) * math.Log(float64(n)); evidence > required && d.placesAll(client, keys, n) {
					best, found = partition.Topic{Client: client, Encoding: encoding, Partitions: n}, true
					required = evidence - math.Log(Alpha) // A divisor of the real count may fit too, so keep looking.
				}
			}
		}
	}
	return best, found
}

// encode returns the bytes of all keys, or nil if one is not valid in the encoding.
func (d *Detector) encode(e partition.KeyEncoding) [][]byte {
	keys := make([][]byte, len(d.keys))
	for i, text := range d.keys {
		var err error
		if keys[i], err = e.AppendKey(nil, text); err != nil {
			return nil
		}
	}
	return keys
}

func (d *Detector) placesAll(client *partition.Client, keys [][]byte, n int) bool {
	for i, key := range keys {
		if p, ok := client.Place(key, n).Partition(); !ok || p != int(d.seen[i]) {
			return false
		}
	}
	return true
}

// hashesObjects reports whether the client uses Java's hashCode. Sequential keys then get
// sequential partitions, which would also fit a round-robin producer.
func hashesObjects(c *partition.Client) bool { return c.ForEncoding(partition.Int64) != c }
