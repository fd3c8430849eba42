package deploy

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
)

// Options configures a partitioner. The zero value is valid.
type Options struct {
	// Seed is the random seed for a [Plan]. Give each producer a different seed, or they will all
	// pick the same partitions at the same time.
	Seed uint64
	// Now returns the elapsed time in nanoseconds, for time-dependent routers. It must be safe for
	// concurrent use. The default is the time since the partitioner was created.
	Now func() int64
	// RecordID returns a stable ID for a record. With "choose": "record" in the plan, the ID
	// determines the salt, so a resent record reaches the same partition. The default is a
	// counter.
	RecordID func(r *kgo.Record) uint64
	// OnError, if set, is called when a router cannot be built, which fails the topic's records.
	// It runs synchronously, once per topic and partition count.
	OnError func(topic string, err error)

	// Tenant returns a record's tenant, for example from a header. It is required if the [Plan]
	// dedicates partitions to tenants.
	Tenant func(r *kgo.Record) string

	// tenants maps the names of tenants with dedicated partitions to their indexes.
	tenants map[string]int32

	// canReroute, if set, reports whether a key may go to any available partition.
	canReroute func(key []byte) bool
}

// New returns a partitioner that uses the routers created by build, which must implement
// [partition.KeyRouter]. The table lists the keys with special handling, such as hot keys. New
// rejects duplicate and null keys.
//
// A router is created for each topic and partition count on first use. A
// [partition.StatefulRouter] keeps its state when partitions are added. Records are never rerouted
// away from a partition without a leader.
func New(keys *partition.KeyTable, build partition.Builder, o Options) (kgo.Partitioner, error) {
	index := make(map[string]int32, keys.Len())
	for i := range keys.Len() {
		key := keys.Key(i)
		if key == nil {
			return nil, errors.New("partitioner: the key table must not contain the null key")
		}
		if at, duplicate := index[string(key)]; duplicate {
			return nil, fmt.Errorf("partitioner: key %q is listed twice, at indexes %d and %d", key, at, i)
		}
		index[string(key)] = int32(i)
	}
	if o.Now == nil {
		start := time.Now()
		o.Now = func() int64 { return int64(time.Since(start)) }
	}
	return &partitioner{Options: o, keys: keys, index: index, build: build}, nil
}

// A partitioner is immutable and shared by all topics.
type partitioner struct {
	Options
	keys  *partition.KeyTable
	index map[string]int32 // position of each key in keys
	build partition.Builder
}

func (p *partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return &topicPartitioner{
		partitioner: p,
		topic:       topic,
		routers:     make(map[int]partition.KeyRouter),
		batch:       partition.Batch{Time: make([]int64, 1), Key: make([]int32, 1), Bytes: make([]int32, 1)},
		slot:        make([]int32, 1),
	}
}

// A topicPartitioner holds one topic's routers. It needs no lock because kgo serializes calls.
type topicPartitioner struct {
	*partitioner
	topic   string
	routers map[int]partition.KeyRouter // one router per partition count; nil if it could not be built
	last    partition.KeyRouter         // most recently built router
	records int                         // number of records seen
	batch   partition.Batch             // reusable single-record batch
	slot    []int32
}

// RequiresConsistency implements [kgo.TopicPartitioner].
func (t *topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return t.canReroute == nil || !t.canReroute(r.Key)
}

// Partition implements [kgo.TopicPartitioner]. It returns -1, which fails the record, if the
// router cannot be built or the client rejects the key.
func (t *topicPartitioner) Partition(r *kgo.Record, n int) int {
	router, ok := t.routers[n]
	if !ok {
		var err error
		if router, err = t.router(n); err != nil && t.OnError != nil {
			t.OnError(t.topic, err)
		}
		if router != nil && t.last != nil {
			partition.TransferState(t.last, router)
		}
		t.routers[n], t.last = router, router
	}
	if router == nil {
		return -1
	}
	b := &t.batch
	b.First = t.records
	t.records++
	if t.RecordID != nil {
		b.First = int(t.RecordID(r))
	}
	b.Time[0] = t.Now()
	b.Bytes[0] = recordSize(r)
	if t.tenants != nil {
		tenant, known := t.tenants[t.Tenant(r)]
		if !known {
			tenant = -1
		}
		b.Tenant = append(b.Tenant[:0], tenant)
	}
	if r.Key != nil {
		if k, known := t.index[string(r.Key)]; known {
			b.Key[0] = k
			router.Route(b, t.slot)
			return int(t.slot[0])
		}
	}
	return int(router.RouteKey(r.Key, b))
}

func (t *topicPartitioner) router(n int) (partition.KeyRouter, error) {
	r, err := t.build(t.keys, n)
	if err != nil {
		return nil, fmt.Errorf("topic %q with %d partitions: %w", t.topic, n, err)
	}
	keyRouter, ok := r.(partition.KeyRouter)
	if !ok {
		return nil, fmt.Errorf("topic %q: the router does not implement partition.KeyRouter", t.topic)
	}
	if l := partition.LayoutOf(r, n); len(l) != 1 || l.Slots() != n {
		return nil, fmt.Errorf("topic %q: the router needs %d topics with %d partitions, "+
			"but a partitioner cannot change the topic", t.topic, len(l), l.Slots())
	}
	return keyRouter, nil
}

// recordSize approximates the bytes that a record adds to a producer batch.
func recordSize(r *kgo.Record) int32 {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return int32(min(n, 1<<30))
}

// Topics returns a partitioner that delegates to byTopic, or to fallback for unlisted topics.
func Topics(byTopic map[string]kgo.Partitioner, fallback kgo.Partitioner) kgo.Partitioner {
	return topics{byTopic, fallback}
}

type topics struct {
	byTopic  map[string]kgo.Partitioner
	fallback kgo.Partitioner
}

func (t topics) ForTopic(topic string) kgo.TopicPartitioner {
	if p, ok := t.byTopic[topic]; ok {
		return p.ForTopic(topic)
	}
	return t.fallback.ForTopic(topic)
}
