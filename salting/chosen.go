package salting

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// TakesSuffix reports whether a producer can append a salt such as #7 to the text of a serialised key. That holds for
// text in the encodings [partition.Raw] and [partition.JSON]. It does not hold for the null key, for numbers, UUIDs and
// keys with a schema, or for raw keys that are binary data or JSON documents.
func TakesSuffix(key []byte, e partition.KeyEncoding) bool {
	switch {
	case key == nil || !utf8.Valid(key):
		return false
	case e == partition.JSON:
		return bytes.HasPrefix(key, []byte(`"`)) && json.Valid(key)
	case e == partition.Raw:
		// A small int64 or an Avro record is often valid UTF-8, but has zero bytes.
		isBinary := bytes.ContainsFunc(key, unicode.IsControl)
		isDocument := json.Valid(key) && strings.IndexByte(`{["`, key[0]) >= 0
		return !isBinary && !isDocument
	}
	return false
}

const (
	// triesPerPartition ends the search for salts. A uniform hash misses a given partition with a probability of e^-100
	// after that many tries. Fewer tries would fail for String.hashCode, which maps neighbouring salts to few values.
	triesPerPartition = 100
	// maxTries keeps the search within seconds, and suffices for a topic of 500,000 partitions.
	maxTries = 1 << 24
)

// ChooseSalts returns, for each of the partitions in turn, the smallest salt with which the topic's client sends the
// serialised key to that partition. A producer that appends those salts with the default [Codec] needs no custom
// partitioner. The salt belongs to the key's text, so the JSON key "bot" becomes "bot#7", and not "bot"#7.
// The salts hold only for the topic's client, key encoding and partition count.
//
// ChooseSalts fails if the key takes no suffix (see [TakesSuffix]), if the client does not hash the salted key, or if a
// partition is out of range or is not reached within 100 tries per partition of the topic.
func ChooseSalts(topic partition.Topic, key []byte, partitions []int) (_ []int, err error) {
	defer fault.Recover(&err)
	topic = topic.WithDefaults()
	if !TakesSuffix(key, topic.Encoding) {
		return nil, errors.New("choose salts: the key is not text, so it takes no suffix")
	}
	if err := topic.Client.Allows(topic.Partitions); err != nil {
		return nil, fmt.Errorf("choose salts: %w", err)
	}
	if err := (Route{Partitions: partitions}).Check(topic.Partitions); err != nil {
		return nil, fmt.Errorf("choose salts: %w", err)
	}
	missing := map[int][]int{} // positions in partitions
	for i, p := range partitions {
		missing[p] = append(missing[p], i)
	}
	text := []byte(topic.Encoding.Text(key))
	salts := make([]int, len(partitions))
	tries := min(topic.Partitions, maxTries/triesPerPartition) * triesPerPartition
	for salt := range tries {
		salted, err := topic.Encoding.AppendKey(nil, string(Codec{}.Append(nil, text, salt)))
		if err != nil {
			return nil, fmt.Errorf("choose salts: %w", err)
		}
		p, ok := topic.Client.Place(salted, topic.Partitions).Partition()
		if !ok {
			return nil, fmt.Errorf("choose salts: %s does not hash the salted key: %s", topic.Client.Name,
				topic.Client.UnplacedReason(salted))
		}
		for _, i := range missing[p] {
			salts[i] = salt
		}
		delete(missing, p)
		if len(missing) == 0 {
			return salts, nil
		}
	}
	return nil, fmt.Errorf("choose salts: the first %d salts miss %d of the partitions", tries, len(missing))
}
