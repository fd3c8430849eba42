package deploy

import (
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/routers"
)

// FromKgo is like [partition.FromFunc] for the way in which a franz-go partitioner places the records of a topic.
//
// The key alone must decide the partition. FromKgo fails for a partitioner that is nil or does not require consistency
// for keys, such as [kgo.RoundRobinPartitioner]. An answer that changes with the value, the batch or the backlog is a
// [*partition.Fault] in the call that gets the client. The records have no headers and no timestamp.
//
// Null and empty keys go to the partitioner if it requires consistency for them. Otherwise they are spread as the Java
// client spreads null keys; see [routers.Unkeyed] for other batch sizes.
func FromKgo(name string, p kgo.Partitioner, topic string) (_ *partition.Client, err error) {
	defer fault.Recover(&err)
	if p == nil {
		return nil, fmt.Errorf("partitioner %q is nil: pass one such as kgo.StickyKeyPartitioner(nil)", name)
	}
	k := &kgoFunction{partitioner: p.ForTopic(topic), topic: topic}
	if k.partitioner == nil {
		return nil, fmt.Errorf("partitioner %q: ForTopic(%q) returned nil", name, topic)
	}
	// The key is long enough for a partitioner that reads a binary number or UUID.
	if k.rule([]byte("1234567890123456")) != partition.Hashed {
		return nil, fmt.Errorf("partitioner %q: %s", name, ignoresKey)
	}
	client := partition.FromFunc(name, k.partition)
	client.Null = k.rule(nil)
	client.Empty = k.rule([]byte{})
	return client, nil
}

const ignoresKey = "RequiresConsistency is false for a key, so the key has no fixed partition: " +
	"simulate strategy.RoundRobin or strategy.Sticky, or use strategy.FromFunc"

// A kgoFunction calls a partitioner as a kgo.Client does. The value, the batch and the backlog differ in every call, so
// that the checks of [partition.FromFunc] find a partitioner that depends on them.
type kgoFunction struct {
	partitioner kgo.TopicPartitioner
	topic       string
	calls       int64
}

func (k *kgoFunction) record(key []byte) *kgo.Record {
	k.calls++
	return &kgo.Record{
		Topic: k.topic, Key: key, Value: strconv.AppendInt(nil, k.calls, 10), Context: context.Background(),
		Partition: -1, // With 0, kgo.ManualPartitioner would seem to send every key there.
	}
}

func (k *kgoFunction) rule(key []byte) partition.Rule {
	if k.partitioner.RequiresConsistency(k.record(key)) {
		return partition.Hashed
	}
	return partition.Sticky
}

func (k *kgoFunction) partition(key []byte, n int) int {
	r := k.record(key)
	if !k.partitioner.RequiresConsistency(r) {
		panic(&partition.Fault{Problem: ignoresKey})
	}
	if p, ok := k.partitioner.(kgo.TopicPartitionerOnNewBatch); ok {
		p.OnNewBatch()
	}
	if p, ok := k.partitioner.(kgo.TopicBackupPartitioner); ok {
		return p.PartitionByBackup(r, n, &backlog{left: n, call: k.calls})
	}
	return k.partitioner.Partition(r, n)
}

// A backlog is a [kgo.TopicBackupIter] with pseudo-random numbers of buffered records.
type backlog struct {
	left int
	call int64
}

func (b *backlog) Rem() int { return b.left }

func (b *backlog) Next() (int, int64) {
	const most = 10_000 // the default of kgo.MaxBufferedRecords
	b.left--
	return b.left, int64(routers.Draw(0, 0, b.call, b.left) % most)
}
