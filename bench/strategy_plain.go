package bench

import (
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// KeyHash is what the client does: see [partition.NewMapping].
type KeyHash struct{}

// Builder implements Strategy.
func (*KeyHash) Builder(s StreamInfo) (partition.Builder, error) { return s.ClientBuilder(), nil }

// RoundRobin ignores keys: see [partition.NewRoundRobin].
type RoundRobin struct{}

// Builder implements Strategy.
func (*RoundRobin) Builder(StreamInfo) (partition.Builder, error) {
	return partition.NewRoundRobin(), nil
}

// Sticky ignores keys: see [partition.NewSticky]. How producers batch is a property
// of the topic, unless it is given here.
type Sticky struct {
	Until  StickyUntil     `json:"until,omitempty" jsonschema_description:"Bytes (KIP-794) or batch (KIP-480). Default: as the topic's producers."`
	Batch  *units.Size     `json:"batch,omitempty" positive:"true" jsonschema:"maximum=2147483647,example=16KiB" jsonschema_description:"batch.size. Default: as the topic's producers."`
	Linger *units.Duration `json:"linger,omitempty" jsonschema_description:"linger.ms. Default: as the topic's producers."`
}

// Builder implements Strategy.
func (s *Sticky) Builder(at StreamInfo) (partition.Builder, error) {
	return partition.NewSticky(ProducerSpec{Sticky: s.Until, Batch: s.Batch, Linger: s.Linger}.Apply(at.Unkeyed)), nil
}

// Apply returns the parameters of a producer with those that are given here.
func (p ProducerSpec) Apply(u partition.Unkeyed) partition.Unkeyed {
	switch p.Sticky {
	case StickyUntil(partition.UntilBatch.String()):
		u.Until = partition.UntilBatch
	case StickyUntil(partition.UntilBytes.String()):
		u.Until = partition.UntilBytes
	}
	if p.Batch != nil {
		u.BatchBytes = int(*p.Batch)
	}
	if p.Linger != nil {
		u.Linger = time.Duration(*p.Linger)
	}
	return u
}

// A ProducerSpec is how a producer batches; see [partition.Unkeyed].
type ProducerSpec struct {
	Sticky StickyUntil     `json:"sticky,omitempty" jsonschema_description:"When a sticky producer leaves a partition: after bytes (KIP-794) or after a batch (KIP-480)."`
	Batch  *units.Size     `json:"batch,omitempty" positive:"true" jsonschema:"maximum=2147483647,example=16KiB" jsonschema_description:"batch.size"`
	Linger *units.Duration `json:"linger,omitempty" jsonschema_description:"linger.ms"`
}

func (StickyUntil) Names() []string {
	return []string{partition.UntilBytes.String(), partition.UntilBatch.String()}
}

// StickyUntil selects when a sticky producer switches partitions: "bytes" or "batch".
type StickyUntil string
