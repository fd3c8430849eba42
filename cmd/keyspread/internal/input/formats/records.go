package formats

import (
	"errors"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// This file lets a scan of a live topic take the place of a file, so that both get the same counting and detection.

// A Record is a record of a Kafka topic, without its value.
type Record struct {
	Key       []byte // nil for the null key
	Tenant    []byte
	Partition int       // -1 if the key is not the one that the producer used
	Time      time.Time // zero if unknown
	Size      int64     // bytes of the key, value and headers
	Weight    int64     // number of records that this one stands for; 1 unless the topic is sampled
}

// Records is an input that yields records instead of bytes. The functions of this package accept it in place of a file.
//
// It calls add for each record, and then describes what it has read. It must stop if add fails.
// The record is not retained.
type Records func(add func(*Record) error) (*profile.Scan, error)

// Read always fails, because the caller expects the contents of a file.
func (Records) Read([]byte) (int, error) {
	return 0, errors.New("this must be a file, not a Kafka topic")
}

// Close does nothing.
func (Records) Close() error { return nil }

var topicFormat = format{name: "topic", title: "a Kafka topic", read: readRecords, hasPartitions: true}

func readRecords(src *source, in *collector) error {
	if in.timeline != nil {
		in.timeline.Fine = true
	}
	var total int64
	scan, err := src.r.(Records)(func(r *Record) error {
		total += r.Weight
		if in.Times == Replay && r.Time.IsZero() {
			return nil // The scan has a warning about these records.
		}
		// A scan gives no partition if it takes the key from another field. Such a key still needs an encoding.
		in.serialized = r.Partition >= 0
		readErr := in.add(&row{
			key: r.Key, null: r.Key == nil, records: r.Weight, bytes: r.Size * r.Weight, tenant: r.Tenant,
			observed: r.Partition + 1,
			at:       timestamp{second: r.Time.Unix(), nano: int32(r.Time.Nanosecond()), known: !r.Time.IsZero()},
		}, r.Key, traffic.Hint{})
		switch {
		case readErr != nil:
			readErr.Text = quote(r.Key)
			return readErr
		case in.Times == Replay:
			return in.checkMemory(len(r.Key))
		}
		return in.fatal
	})
	if err != nil {
		return err
	}
	in.scan = scan
	in.sources = []profile.Source{{Name: in.name, Records: total, Scan: scan}}
	return nil
}
