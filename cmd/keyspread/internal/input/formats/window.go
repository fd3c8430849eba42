package formats

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file recognises the windowed keys of Kafka Streams. Such a key ends in the time of its window, but all windows
// of one inner key go to the same partition. Counted whole, one hot key would look like many light keys.

// A window is the suffix that Kafka Streams appends to a windowed key. Streams hashes only the inner key, with the
// partitioner of the Java client; see WindowedStreamPartitioner. The zero value is no suffix.
type window struct {
	size     int                   // bytes
	read     partition.KeyEncoding // already applied to the counted keys
	encoding partition.KeyEncoding // converts the text of a key to its bytes
}

// windows lists the suffixes that the keys of this input could have.
func (s *producerSearch) windows() (list []window) {
	// A time window adds its start, in 8 bytes. The changelog of a window store adds a sequence number of 4 bytes as
	// well. A session window adds its end and its start. See WindowKeySchema and SessionKeySchema in Kafka Streams.
	sizes := []int{8, 12, 16}
	encodings := []partition.KeyEncoding{s.encoding}
	// The suffix is binary, so a text export is likely to have the key in hex or base64.
	if s.stated.Encoding == nil && s.facts.scan == nil {
		encodings = append(encodings, partition.Hex, partition.Base64)
	}
	for _, encoding := range encodings {
		for _, size := range sizes {
			list = append(list, window{size: size, read: s.encoding, encoding: encoding})
		}
	}
	return list
}

// split returns the text of the inner key, and the suffix. It returns the whole text if the key has no such suffix.
func (w window) split(text string) (inner string, suffix []byte) {
	key, err := w.encoding.AppendKey(nil, text)
	if err != nil || len(key) <= w.size {
		return text, nil
	}
	end := len(key) - w.size
	return w.encoding.Text(key[:end]), key[end:]
}

func (w window) innerPairs(pairs []pair) (inner []pair) {
	seen := map[pair]bool{}
	for _, p := range pairs {
		p.text, _ = w.split(p.text)
		// The windows of one inner key are one piece of evidence about the hash, and must not count as many.
		if !seen[p] {
			seen[p] = true
			inner = append(inner, p)
		}
	}
	return inner
}

// endsInTimes reports whether the suffix of nearly every key starts with a recent time in Unix milliseconds.
func (w window) endsInTimes(keys *keytable.Table) bool {
	// The years are a generous guess at the times of real windows. These 90 years are about 1 in 6 million of all
	// 8-byte values, so text and random bytes do not end in such a time by chance.
	from := time.Date(2010, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	to := time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	sample, others := sampleKeys(keys), 0
	for _, i := range sample {
		var millis int64
		if _, suffix := w.split(w.read.Text(keys.Key(i))); suffix != nil {
			millis = int64(binary.BigEndian.Uint64(suffix))
		}
		if millis < from || millis > to {
			others++
		}
		if others > len(sample)/negligibleOneIn {
			return false
		}
	}
	return len(sample) > 0
}

// hidesHotKey reports whether the hottest inner key would load one of n partitions much more than any whole key.
func (w window) hidesHotKey(keys *keytable.Table, n int) bool {
	const (
		// Below the tolerance, the hidden load is about the spare capacity that a plan leaves by default. The minimum
		// keeps a few records of a tiny input from causing a blocker.
		tolerance = 0.2 // of the mean load of a partition
		minExcess = 10  // records
	)
	byInner := map[string]int64{}
	var hottestWhole, hottestInner int64
	for i := range keys.Len() {
		if inner, suffix := w.split(w.read.Text(keys.Key(i))); suffix != nil {
			byInner[inner] += keys.Records(i)
			hottestInner = max(hottestInner, byInner[inner])
			hottestWhole = max(hottestWhole, keys.Records(i))
		}
	}
	total, _ := keys.Total()
	return float64(hottestInner-hottestWhole) > max(minExcess, tolerance*float64(total)/float64(n))
}

// identifyWindowed looks for a suffix without which the Java client explains the pairs.
func (s *producerSearch) identifyWindowed(t *traffic.Traffic, pairs []pair) (_ fit, found bool) {
	o := t.Observed
	for _, w := range s.windows() {
		if !w.endsInTimes(t.Keys) {
			continue
		}
		whole := partition.Topic{Client: java(), Encoding: w.encoding}
		inner := w.innerPairs(pairs)
		counts := s.likelyCounts(o.Partitions)
		if topic, ok := s.detect(inner, o.Partitions); ok {
			counts = slices.Insert(counts, 0, max(topic.Partitions, o.Partitions))
		}
		for _, n := range counts {
			topic := whole.Resized(n)
			rest := unexplained(topic, inner)
			for _, earlier := range earlierCounts(topic, inner) {
				rest = unexplained(topic.Resized(earlier), rest)
			}
			// The inner keys must explain 90% of the partitions, and the whole keys must not, because an ordinary key
			// can end in a time too. A wrong hash explains only about 1/n of the pairs, and countMisplaced still checks
			// every record afterwards.
			const pairsPerMiss = 10
			if len(rest) <= len(inner)/pairsPerMiss && len(unexplained(topic, pairs)) > len(pairs)/pairsPerMiss {
				return fit{Topic: topic, detected: true, known: true, window: w}, true
			}
		}
	}
	return fit{}, false
}
