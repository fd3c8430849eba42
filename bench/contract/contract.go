// Package plan answers how many partitions a topic needs, and whether it still keeps
// what it was promised.
//
// [Advise] ranks partition counts and strategies for keys and a [Demand]:
//
//	advice, err := plan.Advise(ctx, plan.Source{Keys: keys, Client: java}, demand)
//	fmt.Println(advice.Plans[0].Partitions, advice.Plans[0].Because)
//
// A [Contract] states limits for one topic, and [Contract.Check] compares them with the
// keys that are written to it, with the contracts of other topics and with what the
// contract said before:
//
//	contracts, err := plan.Parse(file, "orders.yaml")
//	keys, _, err := ingest.Read(sample, "orders.csv", ingest.Options{Encoding: contracts[0].KeyEncoding})
//	verdict := contracts[0].Check(keys, plan.Options{})
//	fmt.Println(verdict.Kept)
//
// [Parse] reads contracts, the topics of Strimzi and topicctl, and plan files. [Options]
// check what a change would make of the topic: another partition count or another
// client, or a new revision of the contract.
//
// Left out: strategies that split all keys, such as two choices, which simulate compares.
package contract

import (
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// MaxPartitions is the largest partition count that a contract may name: five
// times what a cluster holds.
const MaxPartitions = 1_000_000

// A Contract is what a topic promises to those who read and write it. As YAML:
//
//	topic: orders                       # required
//	client: java                        # required
//	partitions: 12                      # required
//	keyEncoding: raw
//	by: records                         # or bytes
//	maxImbalance: 1.5
//	maxKeyShare: 20 %
//	minDistinctKeys: 1000
//	allowedGrowth: [24, 48]
//	allowedClients: [franz-go, kafkajs]
//	maxReorderedShare: 0.1 %            # in a simulation of the scenario
//	scenario: peak.yaml
//	strategy: key-hash
//	coPartitionedWith: [payments]       # topics that are joined with it
//	deadLetterOf: checkout
//	workers: {count: 8, hash: murmur2}  # in the consumer, behind a partition
//	offsetAsVersion: true
//	acknowledged: {from: 12, to: 18, because: "consumers are drained first"}
//
// The first five say what the topic is, the others are limits and rules, of which
// each may be left out. Every limit is inclusive: what is equal to it keeps the
// contract.
type Contract struct {
	// Topic is the name of the topic, not empty. A file holds one contract a topic.
	Topic string

	// Client is the preset of the client that writes the topic.
	Client *partition.Client

	// Partitions is the present partition count, 1…[MaxPartitions]. It is a limit,
	// too: with fewer distinct keys than partitions some stay idle whatever the
	// client does, which breaks the rule [RulePartitions] unless MinDistinctKeys is
	// stated below Partitions and so accepts it.
	Partitions int

	// KeyEncoding is how the texts of keys become bytes; raw unless stated.
	KeyEncoding partition.KeyEncoding

	// By is the unit of load for MaxImbalance and MaxKeyShare: [bench.Records] or
	// [bench.Bytes]. Empty means records.
	By placement.Weight

	// MaxImbalance is the largest load of a partition, as a multiple of
	// the mean load: 1 or more, 0 if not stated.
	MaxImbalance float64

	// MaxKeyShare is the largest share of the load that one key may have, in
	// (0, 1]; 0 if not stated. In YAML it is 0.2 or 20 %.
	MaxKeyShare float64

	// MinDistinctKeys is the least number of distinct keys in a sample,
	// 1…[partition.MaxKeys]; 0 if not stated. Only keys count that the client
	// places by their bytes and that have records.
	MinDistinctKeys int

	// AllowedGrowth holds the partition counts that the topic may grow to, each
	// 1…[MaxPartitions] and named once; nil if not stated. Counts up to Partitions
	// are history and allow nothing, since a topic cannot shrink: a verdict warns of
	// them.
	AllowedGrowth []int

	// AllowedClients holds the clients that may write to the topic beside Client,
	// each named once; nil if not stated. Each must place keys as Client does.
	AllowedClients []*partition.Client

	// MaxReorderedShare is the largest share of the records that may be overtaken by a
	// later one of their key, in (0, 1], when Scenario is simulated; 0 if not stated.
	MaxReorderedShare float64

	// Scenario is a file, as seen from the folder of the contract, or the name of an
	// embedded one; empty if there is none.
	Scenario string

	// Strategy is the one of the scenario that is judged, [DefaultStrategy] unless
	// stated.
	Strategy string

	// CoPartitionedWith holds topics whose records of a key must be on the partition of
	// the same number, as a join needs it.
	CoPartitionedWith []string

	// DeadLetterOf is the topic whose failed records come here, empty if there is none.
	DeadLetterOf string

	// Workers are those that consumers spread the records of a partition over, nil if
	// not stated.
	Workers *Workers

	// OffsetAsVersion says that consumers take the offset for the version of a key.
	OffsetAsVersion bool

	// Acknowledged are changes that move keys from everywhere to everywhere and are
	// meant to.
	Acknowledged []Acknowledgement

	// ClientAssumed says that the file does not speak of clients, as those of Strimzi
	// and topicctl do not, and Client is [AssumedClient].
	ClientAssumed bool

	manifest         bool // the file belongs to another tool and cannot acknowledge a change
	encodingDetected bool // KeyEncoding comes from a sample, not from the file

	// Placement is how a plan places keys that Client does not; nil: there are none.
	Placement *deploy.Plan

	// Name is the contract's file as messages show it, and Line where the contract
	// begins in it, from 1; empty and 0 if there is no file.
	Name string
	Line int

	lines  map[string]int // of fields, from 1
	others []*Contract    // see Link

	hiddenPlacement bool // a plan places some keys that it does not name
}

// Link lets contracts refer to one another by their topics. [Parse] links those of a
// file; call it with the contracts of several files.
func Link(contracts []*Contract) {
	for _, c := range contracts {
		c.others = contracts
	}
}

// other returns the contract of a topic, rather one of the same file, nil if there
// is none.
func (c *Contract) other(topic string) (found *Contract) {
	for _, o := range c.others {
		if o.Topic == topic && (found == nil || found.Name != c.Name) {
			found = o
		}
	}
	return found
}

// NeedsKeys reports whether nothing of the contract can be checked without a sample,
// unless there is a former revision.
func (c *Contract) NeedsKeys() bool {
	return c.Scenario == "" && c.CoPartitionedWith == nil && c.DeadLetterOf == "" && c.Workers == nil && !c.OffsetAsVersion
}

// related returns the contracts that the rules compare this one with.
func (c *Contract) related() (list []*Contract) {
	for _, topic := range append([]string{c.DeadLetterOf}, c.CoPartitionedWith...) {
		if other := c.other(topic); other != nil {
			list = append(list, other)
		}
	}
	return list
}

// side returns where the topic's keys are.
func (c *Contract) side() partition.Side {
	return partition.Side{Mapping: partition.Mapping{Client: c.Client, Encoding: c.KeyEncoding}, Partitions: c.Partitions}
}

// LineOf returns the line of a field such as maxImbalance in the contract's file,
// that of the contract if the field is not stated, 0 if there is no file.
func (c *Contract) LineOf(field string) int {
	if line := c.lines[field]; line > 0 {
		return line
	}
	return c.Line
}
