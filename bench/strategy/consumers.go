package strategy

import "github.com/keyspread/keyspread/partition/routers"

// Threads keeps the client's partitioner, and processes different keys in parallel inside
// each consumer. Records with the same key stay in order.
type Threads struct {
	Count  int `json:"count,omitempty" jsonschema:"minimum=1,maximum=100000,example=16" help:"Threads per consumer, each as fast as consumers.service. Default 16."`
	Buffer int `json:"buffer,omitempty" jsonschema:"minimum=1,maximum=100000000,example=10000" help:"Unfinished records at which a consumer stops fetching. Default 10000."`
}

// The defaults of [Threads]. Neither is a Kafka setting. The buffer holds 20 polls of the default size, so that threads
// find other keys behind a run of one hot key. A smaller buffer lets that key stall the consumer sooner, and a larger
// one leaves more records to repeat after a crash. A [FairQueue] has the same buffer, to find other tenants.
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

// ShareGroup keeps the client's partitioner, and reads the topic with a share group (KIP-932).
// Consumers in excess of the partition count share partitions, which gives up ordering.
type ShareGroup struct {
	Consumers int `json:"consumers,omitempty" jsonschema:"minimum=1,maximum=1000,example=24" help:"Size of the share group. Default: consumers.count."`
}

// Builder implements Strategy.
func (*ShareGroup) Builder(s StreamInfo) (routers.Builder, error) { return s.ClientBuilder(), nil }

// KeepsPartitioner implements PartitionerKeeper.
func (*ShareGroup) KeepsPartitioner() bool { return true }

// UsesShareGroup implements ShareGroupUser.
func (g *ShareGroup) UsesShareGroup() *ShareGroup { return g }
