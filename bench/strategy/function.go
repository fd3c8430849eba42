package strategy

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// FromFunc returns a strategy of your own. This one sends the largest key to each partition in turn, and leaves all other
// keys where the client puts them:
//
//	mine := strategy.FromFunc("rotation", func(p strategy.Producer) func(strategy.Record) int {
//		largest := p.LargestKeys(1)[0].Name
//		sent := 0
//		return func(r strategy.Record) int {
//			if r.Key != largest {
//				return r.ClientPartition
//			}
//			sent++
//			return sent % p.Partitions
//		}
//	})
//
// The name labels the strategy in tables, charts and sentences, so a short noun works best.
//
// newPartitioner is called when a producer starts, and again if partitions are added. The function that it returns gets that
// producer's records in the order in which they are sent, and returns a partition from 0 to Partitions-1 for each. Another
// number, or a panic, makes bench.Run return an error that wraps a [*partition.Fault].
//
// # State
//
// The returned function may keep state, and needs no lock. Declare that state inside newPartitioner, as above. A run starts
// many producers, also concurrently, because it repeats its simulation. For the same result in every run, take the time
// from [Record.Time] and random numbers from [Producer.Rand].
//
// # Key names
//
// Do not compare a generated key or tenant with a name such as "user-0". A run gives them other names, such as
// "user-402917383", and changes those between repetitions, so that no strategy profits from a lucky hash. Ask
// [Producer.LargestKeys] and [Producer.LargestTenants] instead. Recorded keys, and those in [traffic.Traffic.Hot], keep
// their names.
//
// # Ordering loss
//
// A key counts as having lost its order if the function sends its records to more than one partition. A run can only observe
// that, and says so in bench.Result.SplitObserved.
//
// Most small keys have hardly any records in a run, so the function also gets a few test records of every key. They go to
// separate producers, and to those of the run once it is over, so they change no load or latency. Their Time can be far beyond
// the end of the run. They add to the ordering loss and the churn only if the real records show the same behaviour.
func FromFunc(name string, newPartitioner func(Producer) func(Record) int) Strategy {
	return &function{name: name, newPartitioner: newPartitioner}
}

// A Record is what the function of [FromFunc] learns about one record.
type Record struct {
	Key     string        // the serialised key, which is its text unless the topic has another key encoding
	NullKey bool          // the record has no key, and Key is empty
	Tenant  string        // empty if the record has no tenant
	Time    time.Duration // when the record is sent, since the start of the run
	Bytes   int           // the size of the record; 0 if the traffic has no sizes

	// ClientPartition is where the client's own partitioner would send the record. For the Java client, that is the murmur2
	// hash of the key modulo the partition count, or the current sticky partition for a null key.
	ClientPartition int
}

// A Producer is what a strategy from [FromFunc] knows when one of its producers starts. There is one producer, unless
// [traffic.Traffic.Producers] says otherwise.
type Producer struct {
	Partitions int        // the partition count of the topic
	Rand       *rand.Rand // this producer's own random numbers, which the seed of the experiment determines

	stream *StreamInfo
}

// A NamedRate is a key or a tenant with its traffic.
type NamedRate struct {
	Name string  // as in [Record.Key] or [Record.Tenant]
	Rate float64 // from all producers together; see the method that returns it for the unit
}

// LargestKeys returns the n keys with the most traffic, largest first. The list is shorter if there are fewer keys, and has
// at most 128. Each rate is that of the key's busiest period, by default a minute. It is in records/s, or in bytes/s if the
// consumers are limited in bytes.
//
// By default, [Salted] and [Isolated] choose from the same list. It describes the very traffic of the run, which a real
// producer cannot know in advance. If the hot keys change during a trace, the table of results therefore has a warning.
func (p Producer) LargestKeys(n int) []NamedRate {
	keys := p.stream.Peaks().Keys
	// Generated keys beyond this rank have no name in most repetitions, so no list may be longer.
	n = min(n, len(keys), keyload.LargeKeys)
	var largest []NamedRate
	for _, key := range keys[:max(0, n)] {
		largest = append(largest, NamedRate{Name: string(key.Key), Rate: key.Rate})
	}
	return largest
}

// LargestTenants returns the n tenants with the most records, largest first, with their mean rates in records/s. The list is
// shorter if there are fewer tenants, and empty if the traffic has none.
func (p Producer) LargestTenants(n int) []NamedRate {
	tenants := p.stream.Tenants
	if tenants == nil || n <= 0 {
		return nil
	}
	names := tenants.aliases()
	rate := func(tenant int) float64 { return tenants.Rates[tenant] }
	var largest []NamedRate
	for _, tenant := range traffic.Largest(min(n, len(names))+1, len(names), rate) {
		// One entry can stand for the records without a tenant, which is why the list is asked for one more.
		if names[tenant] != "" && len(largest) < n {
			largest = append(largest, NamedRate{Name: names[tenant], Rate: rate(tenant)})
		}
	}
	return largest
}

// PartitionFor returns the partition to which the client hashes any serialised key. For example, PartitionFor(r.Key + "#3")
// is where a key lands with the salt 3. The result is -1 if the client does not hash that key, as librdkafka does not
// hash an empty one.
func (p Producer) PartitionFor(key string) int {
	at, hashed := p.stream.Topic.Client.Place(append([]byte{}, key...), p.Partitions).Partition()
	if !hashed {
		return -1
	}
	return at
}

// A function is the strategy of [FromFunc].
type function struct {
	name           string
	newPartitioner func(Producer) func(Record) int
}

// String returns the label of the strategy.
func (f *function) String() string { return f.name }

// Builder implements Strategy.
func (f *function) Builder(stream StreamInfo) (routers.Builder, error) {
	if f.newPartitioner == nil {
		return nil, errors.New("the constructor that was passed to strategy.FromFunc is nil")
	}
	var tenants []string
	if stream.Tenants != nil {
		tenants = stream.Tenants.aliases()
	}
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		client, err := stream.ClientBuilder()(keys, partitions)
		if err != nil {
			return nil, err
		}
		return &functionRouter{
			function: f, stream: &stream, keys: keys, tenants: tenants, partitions: partitions, client: client,
			partitioners: make([]func(Record) int, max(1, stream.Producers)),
		}, nil
	}, nil
}

// A functionRouter passes the records of each batch to a caller's function, one at a time. It implements none of the
// interfaces through which a router makes promises, so a run observes what it does.
type functionRouter struct {
	*function
	stream     *StreamInfo
	keys       *keytable.Table
	tenants    []string
	partitions int
	client     routers.Router

	partitioners []func(Record) int // by producer; nil until that producer's first record
	currentKey   int32              // for the error if the function fails
}

// Route implements routers.Router. It panics with a [*partition.Fault] if the caller's function fails.
func (r *functionRouter) Route(b *routers.Batch, slots []int32) {
	r.client.Route(b, slots)
	err := r.callForEach(b, slots)
	if err == nil {
		return
	}
	failure := &partition.Fault{Partitioner: Label(r.function), Partitions: r.partitions, Problem: err.Error()}
	failure.Panic, _ = errors.AsType[*partition.PanicError](err)
	if r.currentKey != routers.NullKey {
		failure.Key = r.keys.Name(int(r.currentKey), partition.Raw)
	}
	panic(failure)
}

// callForEach replaces the client's partition of each record with the function's.
func (r *functionRouter) callForEach(b *routers.Batch, slots []int32) (err error) {
	defer fault.Recover(&err)
	for i, key := range b.Key {
		r.currentKey = key
		producer := 0
		if b.Source != nil {
			producer = int(b.Source[i])
		}
		if r.partitioners[producer] == nil {
			r.partitioners[producer] = r.newPartitioner(r.producer(producer))
		}
		if r.partitioners[producer] == nil {
			return errors.New("the constructor returned a nil function")
		}
		at := r.partitioners[producer](r.record(b, i, slots[i]))
		if at < 0 || at >= r.partitions {
			return fmt.Errorf("partition %d is out of range: give every record one from 0 to %d", at, r.partitions-1)
		}
		slots[i] = int32(at)
	}
	return nil
}

func (r *functionRouter) producer(index int) Producer {
	const stream = 500 // Any number will do that no other use of routers.Draw has.
	seed := routers.Draw(r.stream.Seed, stream, int64(r.partitions), index)
	return Producer{Partitions: r.partitions, Rand: rand.New(rand.NewPCG(seed, stream)), stream: r.stream}
}

func (r *functionRouter) record(b *routers.Batch, i int, clientPartition int32) Record {
	record := Record{Time: time.Duration(b.Time[i]), ClientPartition: int(clientPartition)}
	if key := b.Key[i]; key == routers.NullKey {
		record.NullKey = true
	} else {
		record.Key = string(r.keys.Key(int(key)))
	}
	if b.Tenant != nil {
		record.Tenant = r.tenants[b.Tenant[i]]
	}
	if b.Bytes != nil {
		record.Bytes = int(b.Bytes[i])
	}
	return record
}
