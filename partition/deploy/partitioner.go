package deploy

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
)

// Options are what a partitioner needs besides a router. The zero value is
// usable.
type Options struct {
	// Seed determines what is random in the partitioner of a [Plan]. Every producer
	// needs another one, so that not all of them go to the same partitions at the
	// same time.
	Seed uint64
	// Now returns the time in nanoseconds since the start, for routers that keep a
	// partition for a while or whose hot keys change. It is called for each record,
	// from several goroutines at once. Nil is the time since the partitioner was made.
	Now func() int64
	// RecordID identifies a record, such as by a hash of a header, so that one that is
	// produced twice gets the same salt if the router chooses it by record. Nil counts
	// the records of each topic.
	RecordID func(r *kgo.Record) uint64
	// OnError is told why records of a topic cannot be partitioned, once for each
	// partition count; these records fail. Nil ignores it. The partitioner of the topic
	// waits for it.
	OnError func(topic string, err error)

	// Tenant returns whose a record is, such as from a header. Only the partitioner of a
	// [Plan] that gives tenants partitions of their own calls it, and cannot do without.
	Tenant func(r *kgo.Record) string

	// tenants are the numbers of those who have partitions of their own; nil if nobody has.
	tenants map[string]int32

	// free reports whether a record with this key may go to any partition that has
	// a leader. Nil: none may.
	free func(key []byte) bool
}

// New returns a partitioner of the routers that build makes, for a table of the keys
// that it treats in a way of their own; the router must be a [partition.Open] one,
// as all of this module are. A topic gets a router when its first record is
// partitioned, and another one for every other number of partitions it has, as in
// the simulation of a topic that grows; it inherits what a [partition.Heir] does.
//
// All records require consistency: none goes elsewhere because a partition has no
// leader. The same key twice in the table is refused.
func New(keys *partition.KeyTable, build partition.Builder, o Options) (kgo.Partitioner, error) {
	if keys.Redacted() != nil {
		return nil, errors.New("partitioner: redacted keys are not supported")
	}
	index := make(map[string]int32, keys.Len())
	for i := range keys.Len() {
		key := keys.Key(i)
		if key == nil {
			return nil, errors.New("partitioner: the key table must not contain the null key")
		}
		if at, twice := index[string(key)]; twice {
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

// A partitioner is shared by all topics and never changes.
type partitioner struct {
	Options
	keys  *partition.KeyTable
	index map[string]int32 // of each key of the table
	build partition.Builder
}

// ForTopic implements [kgo.Partitioner].
func (p *partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return &topicPartitioner{
		partitioner: p,
		topic:       topic,
		routers:     make(map[int]partition.KeyRouter),
		batch:       partition.Batch{Time: make([]int64, 1), Key: make([]int32, 1), Bytes: make([]int32, 1)},
		slot:        make([]int32, 1),
	}
}

// A topicPartitioner has the routers of one topic. The client uses it for one record
// at a time.
type topicPartitioner struct {
	*partitioner
	topic   string
	routers map[int]partition.KeyRouter // by number of partitions; nil if there can be none
	last    partition.KeyRouter         // the one that was made last
	records int                         // partitioned so far
	batch   partition.Batch             // of one record
	slot    []int32
}

// RequiresConsistency implements [kgo.TopicPartitioner].
func (t *topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return t.free == nil || !t.free(r.Key)
}

// Partition implements [kgo.TopicPartitioner]. It returns -1, which fails the
// record, if the router cannot be made or the client cannot take the key.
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
	b.Time[0], b.Bytes[0] = t.Now(), size(r)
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

// router makes the router for a number of partitions.
func (t *topicPartitioner) router(n int) (partition.KeyRouter, error) {
	r, err := t.build(t.keys, n)
	if err != nil {
		return nil, fmt.Errorf("topic %q with %d partitions: %w", t.topic, n, err)
	}
	open, ok := r.(partition.KeyRouter)
	if !ok {
		return nil, fmt.Errorf("topic %q: the router does not implement partition.KeyRouter", t.topic)
	}
	if l := partition.LayoutOf(r, n); len(l) != 1 || l.Slots() != n {
		return nil, fmt.Errorf("topic %q: the router needs %d topics with %d partitions, but a partitioner cannot change the topic", t.topic, len(l), l.Slots())
	}
	return open, nil
}

// size is about what a record takes in a batch: its key, value and headers.
func size(r *kgo.Record) int32 {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return int32(min(n, 1<<30))
}

// Topics returns a partitioner that uses one of its own for some topics, and rest
// for the others.
func Topics(own map[string]kgo.Partitioner, rest kgo.Partitioner) kgo.Partitioner {
	return topics{own, rest}
}

type topics struct {
	own  map[string]kgo.Partitioner
	rest kgo.Partitioner
}

// ForTopic implements [kgo.Partitioner].
func (t topics) ForTopic(topic string) kgo.TopicPartitioner {
	if p, ok := t.own[topic]; ok {
		return p.ForTopic(topic)
	}
	return t.rest.ForTopic(topic)
}
