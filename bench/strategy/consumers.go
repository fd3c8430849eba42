package strategy

import "github.com/keyspread/keyspread/partition/routers"

// Threads keeps the client's partitioner, and gives each consumer a pool of threads that process different keys in parallel.
// Records with the same key stay in order. So this helps a consumer that is overloaded by many keys together, but not one that
// is overloaded by a single key.
type Threads struct {
	// Count is the number of threads in each consumer. Each is as fast as bench.Group.Service says. The default is 16.
	Count int `json:"count,omitempty" jsonschema:"minimum=1,maximum=100000,example=16" help:"Threads per consumer, each as fast as consumers.service. Default 16."`
	// Buffer is the number of fetched but unfinished records at which a consumer stops fetching. The default is 10,000.
	Buffer int `json:"buffer,omitempty" jsonschema:"minimum=1,maximum=100000000,example=10000" help:"Unfinished records at which a consumer stops fetching. Default 10000."`
}

// These are the defaults of [Threads.Count] and [Threads.Buffer]. Neither is a Kafka setting.
//
// The buffer holds 20 polls of the default size, so that the threads can find other keys behind a long sequence of records of
// one hot key. A smaller buffer lets that key stall the consumer sooner, and a larger one leaves more records to process again
// after a crash. A [FairQueue] has the same default buffer, in which it looks for other tenants.
const (
	DefaultThreads = 16
	DefaultBuffer  = 10_000
)

// Builder implements Strategy.
func (*Threads) Builder(s StreamInfo) (routers.Builder, error) {
	return s.ClientBuilder(), nil
}

// KeepsPartitioner implements PartitionerKeeper.
func (*Threads) KeepsPartitioner() bool { return true }

// UsesThreads implements ThreadUser.
func (t *Threads) UsesThreads() *Threads { return t }

// ShareGroup keeps the client's partitioner, and reads the topic with a share group (KIP-932) instead of a consumer group. If
// there are more consumers than partitions, several of them read the same partition, and its records lose their order.
type ShareGroup struct {
	// Consumers is the number of members of the share group. The default is the size of the experiment's consumer group.
	Consumers int `json:"consumers,omitempty" jsonschema:"minimum=1,maximum=1000,example=24" help:"Size of the share group. Default: consumers.count."`
}

// Builder implements Strategy.
func (*ShareGroup) Builder(s StreamInfo) (routers.Builder, error) { return s.ClientBuilder(), nil }

// KeepsPartitioner implements PartitionerKeeper.
func (*ShareGroup) KeepsPartitioner() bool { return true }

// UsesShareGroup implements ShareGroupUser.
func (g *ShareGroup) UsesShareGroup() *ShareGroup { return g }
