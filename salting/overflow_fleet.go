package salting

import (
	"cmp"
	"math/bits"
	"time"

	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// DefaultAckDelay is Java's default linger.ms of 5, and as long again for the round trip and the replicas.
const DefaultAckDelay = 10 * time.Millisecond

const (
	// maxInFlight bounds the memory. Above 400,000 records per second, acknowledgements therefore arrive sooner.
	maxInFlight = 1 << 12

	fleetStream = 113 // for [routers.Draw]
)

// Builder returns the Builder for the "overflow" strategy, which fails if a parameter is out of range. wrapped gives
// the usual partition of a record.
//
// The router simulates the producers of a batch's Source column, or else those of Fleet, and the logs that they write to.
// Each producer is an [OverflowProducer], and learns the offsets of its own records AckDelay after sending them.
func (o Overflow) Builder(wrapped routers.Builder) routers.Builder {
	o.AckDelay = cmp.Or(o.AckDelay, DefaultAckDelay)
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		usual, err := wrapped(keys, partitions)
		if err != nil {
			return nil, err
		}
		layout := routers.LayoutOf(usual, partitions)
		first, err := o.NewProducer(layout.Slots())
		if err != nil {
			return nil, err
		}
		f := &overflowFleet{
			Overflow:  o,
			usual:     usual,
			layout:    layout,
			hashes:    make([]int64, 1+keys.Len()),
			producers: []*OverflowProducer{first},
			ends:      make([]int64, len(first.slots)),
			senders:   routers.DrawBase(o.Seed, fleetStream, 0),
		}
		if o.Topic.Partitions > 0 {
			f.layout = append(layout[:len(layout):len(layout)], o.Topic)
		}
		f.hashes[0] = overflowHash(nil)
		for i := range keys.Len() {
			f.hashes[1+i] = overflowHash(keys.Key(i))
		}
		return f, nil
	}
}

type overflowFleet struct {
	Overflow
	usual     routers.Router
	layout    routers.Layout
	hashes    []int64             // by key + 1; entry 0 is the null key
	producers []*OverflowProducer // by source; nil until its first record
	ends      []int64             // by slot: the next offset
	senders   uint64              // the base of the draws for Fleet

	inFlight    [maxInFlight]pendingAck // a ring, in the order of sending
	sent, acked uint
}

type pendingAck struct {
	source, slot int32
	offset, due  int64
}

func (f *overflowFleet) Route(b *routers.Batch, slots []int32) {
	f.usual.Route(b, slots)
	for i, key := range b.Key {
		slots[i] = f.send(b, i, f.hashes[key+1], slots[i])
	}
}

// RouteKey implements [routers.KeyRouter].
func (f *overflowFleet) RouteKey(key []byte, b *routers.Batch) int32 {
	slot := f.usual.(routers.KeyRouter).RouteKey(key, b)
	if slot < 0 {
		return slot
	}
	return f.send(b, 0, overflowHash(key), slot)
}

// send returns the slot of record i, given its usual slot.
func (f *overflowFleet) send(b *routers.Batch, i int, hash int64, usual int32) int32 {
	source, now := sourceOf(b, i), b.Time[i]
	if b.Source == nil && f.Fleet > 1 {
		drawn, _ := bits.Mul64(routers.DrawAt(f.senders, int(f.sent)), uint64(f.Fleet))
		source = int(drawn)
	}
	f.acknowledge(now)
	var size int32
	if f.ByBytes {
		size = b.Bytes[i]
	}
	slot := f.producer(source).place(hash, usual, size, now)
	f.inFlight[f.sent%maxInFlight] = pendingAck{
		source: int32(source), slot: slot, offset: f.ends[slot], due: now + int64(f.AckDelay),
	}
	f.sent++
	f.ends[slot]++
	return slot
}

// acknowledge delivers the acknowledgements that are due, and leaves room for another.
func (f *overflowFleet) acknowledge(now int64) {
	for ; f.acked < f.sent; f.acked++ {
		ack := &f.inFlight[f.acked%maxInFlight]
		if ack.due > now && f.sent-f.acked < maxInFlight {
			return
		}
		f.producers[ack.source].Acknowledge(ack.slot, ack.offset, min(ack.due, now))
	}
}

func (f *overflowFleet) producer(source int) *OverflowProducer {
	for len(f.producers) <= source {
		f.producers = append(f.producers, nil)
	}
	if f.producers[source] == nil {
		o := f.Overflow
		o.Seed += uint64(source)
		f.producers[source] = o.newProducer(len(f.ends) - o.Topic.Partitions)
	}
	return f.producers[source]
}

func (f *overflowFleet) Layout() routers.Layout { return f.layout }

// Adapts implements [routers.AdaptiveRouter].
func (f *overflowFleet) Adapts() bool { return true }
