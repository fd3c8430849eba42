package plan

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting"
)

// An allocation is one complete setup of a topic: the number of partitions, the routing of the keys to those partitions, and
// the consumers and threads that read them. An example is "24 partitions, key hashing with two pinned keys, and 12 consumers of
// 4 threads". Every option is expressed as an allocation, so that a single calculation gives the loads of all of them.
//
// Copies share their slices and pointers, so clone the table before changing it.
type allocation struct {
	partitions int
	consumers  int                 // at most partitions
	spare      bool                // one more consumer has no partition, and takes over from any other
	reassigned bool                // the group gives up Demand.Assignment, even if it keeps its size
	threads    int                 // per consumer, at least 1
	shared     bool                // a share group; each of the threads is then a consumer of its own
	keyless    bool                // producers send no key, so every partition gets the same load
	overflow   *salting.Overflow   // nil unless producers divert the excess of large keys
	hashed     []int               // the partitions that any key can reach; the others belong to isolated keys or tenants
	isolation  *isolation          // nil unless keys have partitions to themselves
	table      []route             // routes for some keys of estimate.Top, largest first
	fitting    *fitting            // nil unless the table is fitted to the loads of generated keys
	tenants    *poolSet            // nil unless tenants have dedicated partitions
	quotas     *keyload.QuotaRates // nil unless tenants are limited; only quota.go applies them to the loads
	fixed      [][]int             // by key, its partitions under a deployed routing; nil while planning
	deployed   *deploy.Plan        // that routing
	keySet     *keySetPlacement    // nil unless generated keys are renamed; see ranker.typical
}

// A route divides the records of a key equally among partitions.
type route struct {
	key        int // index in the key table
	partitions []int
}

func (r route) splits() bool { return len(r.partitions) > 1 }

// keyHash returns the allocation of unchanged producers, with one consumer per partition.
func keyHash(partitions int) allocation {
	return allocation{partitions: partitions, consumers: partitions, threads: 1, hashed: partitionNumbers[:partitions]}
}

// withGroup is like keyHash for a smaller group.
func withGroup(partitions, consumers int) allocation {
	a := keyHash(partitions)
	a.consumers = consumers
	return a
}

// members returns the size of the consumer group.
func (a *allocation) members() int {
	// A share group is calculated as one consumer for each partition, whose threads stand for the members that share
	// that partition. Both can process so many of the partition's records at once.
	if a.shared {
		return a.consumers * a.threads
	}
	if a.spare {
		return a.consumers + 1
	}
	return a.consumers
}

// resized returns the allocation with so many consumers, which may be one more than its partitions.
func (a allocation) resized(consumers int) allocation {
	a.consumers = min(consumers, a.partitions)
	a.spare = consumers > a.partitions
	return a
}

// oneDown returns the allocation after one member has left the group, as during every deployment. A group of one stays
// as it is.
func (a allocation) oneDown() allocation {
	if a.shared && a.threads > 1 { // The member may be one of those that read the busiest partition.
		a.threads--
		return a
	}
	return a.resized(max(1, a.members()-1))
}

// threadsEach returns the number of threads in each member of the group.
func (a *allocation) threadsEach() int {
	if a.shared {
		return 1
	}
	return a.threads
}

// partitionsPerConsumer returns the most partitions that a consumer gets.
func (a *allocation) partitionsPerConsumer() int {
	return (a.partitions + a.consumers - 1) / a.consumers
}

func (a *allocation) hasThreads() bool { return a.threads > 1 && !a.shared }

// onlyHashes reports whether every key starts on the partition to which the client hashes its name in the input.
func (a *allocation) onlyHashes() bool {
	return !a.keyless && a.table == nil && a.isolation == nil && a.tenants == nil && a.fixed == nil && a.keySet == nil
}

// hasPools reports whether tenants have dedicated partitions, in a plan or under a deployed routing.
func (a *allocation) hasPools() bool {
	return a.tenants != nil || a.deployed != nil && len(a.deployed.Tenants) > 0
}

// An isolation keeps the keys that are not listed off some partitions. See [salting.Isolated].
type isolation struct {
	keys     *keytable.Table
	isolated []bool // by partition
	id       string // the same for equal isolations
}

// reserve isolates some partitions of an allocation that hashes its keys.
func (a *allocation) reserve(keys *keytable.Table, partitions []int) {
	isolated := make([]bool, a.partitions)
	for _, p := range partitions {
		isolated[p] = true
	}
	a.isolation = &isolation{keys: keys, isolated: isolated, id: fmt.Sprint(partitions)}
	a.hashed = slices.DeleteFunc(slices.Clone(a.hashed), func(p int) bool { return isolated[p] })
}

// avoid returns the partition of a key that the client hashes to p. A nil isolation returns p.
func (s *isolation) avoid(key, p int) int {
	if s == nil || !s.isolated[p] {
		return p
	}
	return s.neighbour(key)
}

// avoidName is like avoid for a serialised key that need not be in the table.
func (s *isolation) avoidName(key []byte, p int) int {
	if s == nil || !s.isolated[p] {
		return p
	}
	return salting.Neighbour(key, s.isolated)
}

// neighbour is a function of its own, so that the compiler inlines avoid into the passes over all keys.
func (s *isolation) neighbour(key int) int { return salting.Neighbour(s.keys.Key(key), s.isolated) }

// isolates reports whether the keys of the table have their partitions to themselves.
func (a *allocation) isolates() bool { return a.table != nil && a.isolation != nil }

// salts reports whether a table splits some key, in a plan or under a deployed routing.
func (a *allocation) salts() bool {
	splits := func(r salting.Route) bool { return len(r.Partitions) > 1 }
	return slices.ContainsFunc(a.table, route.splits) || a.deployed != nil && slices.ContainsFunc(a.deployed.Table, splits)
}

// partitionNumbers holds 0, 1, 2, …, so that a range of partitions needs no allocation. It is read-only.
var partitionNumbers = keyload.EachAlone(2 * MaxPartitions).Owners // A topic can have more than a plan would give it.

// home returns the partition of a key if the table does not list it. Records that the client does not hash use several.
func (a *allocation) home(digests *keytable.Digests, key int) []int {
	// The result is a slice of partitionNumbers, because this runs for every key of every candidate and must not
	// allocate memory. The caller must not change the result.
	if a.keySet != nil {
		if position, large := a.keySet.positions[key]; large {
			return a.keySet.partitions[position]
		}
	}
	if a.fixed != nil && a.fixed[key] != nil {
		return a.fixed[key]
	}
	if a.keyless {
		return a.hashed
	}
	candidates, spread := partitionNumbers[:a.partitions], a.hashed
	// The key is hashed within its tenant's pool, as if that were the whole topic.
	if a.tenants != nil {
		candidates = a.tenants.poolOf[key].partitions
		spread = candidates
	}
	if p, ok := digests.PlaceKey(key, len(candidates)).Partition(); ok {
		p = a.isolation.avoid(key, p)
		return candidates[p : p+1]
	}
	return spread
}

// router returns a function that gives the partitions of any key. It indexes the routing table once, because its
// callers ask about every key of the input.
func (a *allocation) router(digests *keytable.Digests) func(key int) []int {
	table := make(map[int][]int, len(a.table))
	for _, r := range a.table {
		table[r.key] = r.partitions
	}
	return func(key int) []int {
		if partitions, listed := table[key]; listed {
			return partitions
		}
		return a.home(digests, key)
	}
}

// owners holds, for each partition, the index of whatever limits its load. That is usually its consumer. For the write
// limit, each partition is its own owner, so the same code finds the busiest consumer and the busiest partition.
type owners []int

func (a *allocation) eachPartition() owners { return partitionNumbers[:a.partitions] }

// id returns a value that is the same only for equal owners.
func (o owners) id() string {
	id := make([]byte, 0, 2*len(o))
	for _, owner := range o {
		id = binary.AppendUvarint(id, uint64(owner))
	}
	return string(id)
}
