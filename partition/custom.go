package partition

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
)

// A CustomMapping is a consistent hashing algorithm that users can deploy as a custom partitioner.
// [Lookup] accepts it as NAME or NAME:PARAMETER.
//
// Every custom mapping starts from the unsigned murmur2 hash of the key.
// Null keys are assumed to use sticky partitioning.
type CustomMapping struct {
	Name        string
	Parameter   string // description of the parameter; empty if it takes none
	Pattern     string // regular expression for valid parameters
	Default     string // default parameter
	Description string // summary for the client list
	Source      string // URL of the paper

	configure func(c *Client, parameter string) error // sets Reduction and MaxCount
}

var customs = []CustomMapping{
	{
		Name: "jump", Description: "Moves the fewest possible keys when partitions are added, and needs no lookup table.",
		Source:    "https://arxiv.org/abs/1406.2294",
		configure: func(c *Client, _ string) error { c.Reduction = jumpReduction; return nil },
	},
	{
		Name: "rendezvous", Parameter: "partition weights, such as 3/1/1.5 (unlisted partitions have weight 1)",
		Pattern:     "[0-9][0-9eE.+/-]*",
		Description: "Picks the highest-scoring partition. Moves the fewest possible keys and supports weights.",
		Source:      "https://doi.org/10.1109/90.663936",
		configure: func(c *Client, parameter string) error {
			var w bucketWeights
			if parameter != "" {
				var err error
				if w, err = parseWeights(parameter); err != nil {
					return err
				}
			}
			c.Reduction, c.MaxCount = rendezvousReduction(w), rendezvousMaxCount
			return nil
		},
	},
	{
		Name: "ring", Parameter: "the number of ring points per partition, 1 to 10000", Pattern: "[0-9]+", Default: "100",
		Description: "Picks the next point on a hash ring. Moves few keys, but partitions get unequal shares.",
		Source:      "https://doi.org/10.1145/258533.258660",
		configure: func(c *Client, parameter string) error {
			points, err := parseRingPoints(parameter)
			if err != nil {
				return err
			}
			c.Reduction, c.MaxCount = ringReduction(points), ringMaxSize/points
			return nil
		},
	},
	{
		Name: "maglev", Parameter: "the lookup table size, a prime number", Pattern: "[0-9]+", Default: "65537",
		Description: "Uses an evenly filled lookup table. Moves slightly more keys than the minimum.",
		Source:      "https://www.usenix.org/conference/nsdi16/technical-sessions/presentation/eisenbud",
		configure: func(c *Client, parameter string) error {
			size, err := strconv.Atoi(parameter)
			if err != nil {
				return fmt.Errorf("%q is not a number of slots: want a prime, as in maglev:65537", parameter)
			}
			if err := checkMaglevSize(size); err != nil {
				return err
			}
			c.Reduction, c.MaxCount = maglevReduction(size), size
			return nil
		},
	},
	{
		Name: "bounded", Parameter: "the load limit as a multiple of the mean, and optionally the ring points, " +
			"as in 1.25/100", Pattern: "[0-9.]+(/[0-9]+)?", Default: "1.25",
		Description: "Uses a hash ring and skips full partitions. Requires the load of every key.",
		Source:      "https://arxiv.org/abs/1608.01350",
		configure: func(c *Client, parameter string) error {
			b, err := parseBoundedLoads(parameter)
			if err != nil {
				return err
			}
			c.Reduction, c.MaxCount = boundedReduction(b), ringMaxSize/b.Points
			c.Caveats = []string{"Producers need a table of all key loads; unlisted keys use the plain ring. " +
				"Isolate any key that exceeds a partition's capacity."}
			return nil
		},
	},
}

// CustomMappings returns a new slice of all custom mappings.
func CustomMappings() []CustomMapping { return append([]CustomMapping(nil), customs...) }

// CustomOf returns the custom mapping for a client name such as "ring:100".
func CustomOf(name string) (m CustomMapping, ok bool) {
	family, _, _ := strings.Cut(name, ":")
	for _, m := range customs {
		if m.Name == family {
			return m, true
		}
	}
	return CustomMapping{}, false
}

// Client returns the mapping configured with its default parameter.
func (m CustomMapping) Client() *Client {
	c, err := m.with(m.Default)
	if err != nil {
		panic(err) // default parameters are always valid
	}
	return c
}

// customCache maps names to *Client, so that clients can be compared by pointer.
var customCache sync.Map

// with returns the cached client for a parameter. An empty parameter selects the default.
func (m CustomMapping) with(parameter string) (*Client, error) {
	if parameter == "" {
		parameter = m.Default
	}
	if parameter != "" && m.Parameter == "" {
		return nil, fmt.Errorf("client %s has no parameter: want %[1]s, not %[1]s:%[2]s", m.Name, parameter)
	}
	if c, ok := customCache.Load(m.Name + ":" + parameter); ok {
		return c.(*Client), nil
	}
	c := &Client{
		System: "Kafka", Unit: "partition", Hash: murmur2Hash, Null: Sticky, Custom: true,
		Option: "custom partitioner", Checked: VerifiedByDocs, Source: m.Source,
		Notes: []string{m.Description, "No client includes this partitioner. " +
			"Every producer of the topic must implement it."},
	}
	if err := m.configure(c, parameter); err != nil {
		return nil, fmt.Errorf("client %s:%s: %w", m.Name, parameter, err)
	}
	c.Name = c.Reduction.Name
	kept, _ := customCache.LoadOrStore(c.Name, c)
	customCache.Store(m.Name+":"+parameter, kept)
	return kept.(*Client), nil
}

// lookupCustom returns the custom mapping with a name such as "jump" or "ring:100", if one exists.
func lookupCustom(name string) (c *Client, ok bool, err error) {
	m, ok := CustomOf(name)
	if !ok {
		return nil, false, nil
	}
	_, parameter, given := strings.Cut(name, ":")
	if given && parameter == "" {
		return nil, true, fmt.Errorf("client %q: the parameter is missing: want %s", name, m.Name)
	}
	c, err = m.with(parameter)
	return c, true, err
}

// A tableCache builds and caches one lookup table per partition count. It is safe for concurrent
// use.
type tableCache[T any] struct {
	build func(n int) (table T, size int, err error)

	mutex  sync.RWMutex
	tables map[int]T
	size   int // total entries in the cached tables
}

// maxCacheEntries is the size at which a tableCache is cleared. An entry takes about 16 bytes.
const maxCacheEntries = 1 << 20

func newTableCache[T any](build func(n int) (T, int, error)) *tableCache[T] {
	return &tableCache[T]{build: build, tables: map[int]T{}}
}

// get returns the table for n partitions. It panics if [Client.Allows] would reject n.
func (t *tableCache[T]) get(n int) T {
	t.mutex.RLock()
	table, ok := t.tables[n]
	t.mutex.RUnlock()
	if ok {
		return table
	}
	table, size, err := t.build(n)
	if err != nil {
		panic(err)
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.size += size; t.size > maxCacheEntries {
		clear(t.tables)
		t.size = size
	}
	t.tables[n] = table
	return table
}

// reduction returns a Reduction that looks up hashes in the cached tables.
func (t *tableCache[T]) reduction(name, formula string, bucket func(table T, key uint64) int) Reduction {
	r := newReduction32(name, formula, func(h uint32, n int32) int { return bucket(t.get(int(n)), uint64(h)) })
	r.Prepare = func(n int32) func(h uint32) int {
		table := t.get(int(n))
		return func(h uint32) int { return bucket(table, uint64(h)) }
	}
	return r
}
