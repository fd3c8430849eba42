package partition

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
)

// A CustomMapping is a family of mappings that no client brings: consistent hashes,
// for a partitioner of one's own. Each stands for a [Client] whose name is that of
// the family, a colon and the parameter, if there is one: see [Lookup].
//
// All of them hash the key with murmur2, as the Java client does and as a partitioner
// of one's own can by a call of the same function, and reduce that hash, read as an
// unsigned number, in another way. So keys that are known by their murmur2 hash only
// can be replayed, and a change of the client to such a partitioner is one of the
// reduction. Records without a key are for a partitioner of one's own to place; what
// is assumed is that it leaves them to the client's default.
type CustomMapping struct {
	Name        string // of the family
	Parameter   string // what may stand after the colon, in words; empty if nothing may
	Pattern     string // regular expression that parameters match
	Default     string // parameter if none is given
	Description string // in a sentence
	Source      string // where it is published

	make func(c *Client, parameter string) error // sets Reduction and MaxCount
}

var customs = []CustomMapping{
	{
		Name: "jump", Description: "Moves the fewest possible keys when partitions are added, and needs no lookup table.",
		Source: "https://arxiv.org/abs/1406.2294",
		make:   func(c *Client, _ string) error { c.Reduction = jumpReduction; return nil },
	},
	{
		Name: "rendezvous", Parameter: "partition weights, such as 3/1/1.5 (unlisted partitions have weight 1)", Pattern: "[0-9][0-9eE.+/-]*",
		Description: "Picks the highest-scoring partition. Moves the fewest possible keys and supports weights.",
		Source:      "https://doi.org/10.1109/90.663936",
		make: func(c *Client, parameter string) error {
			var w Weights
			if parameter != "" {
				var err error
				if w, err = ParseWeights(parameter); err != nil {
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
		make: func(c *Client, parameter string) error {
			points, err := strconv.Atoi(parameter)
			if err != nil || points < 1 || points > ringMaxPoints {
				return fmt.Errorf("%q is not a number of points per partition: want 1 to %d, as in ring:100", parameter, ringMaxPoints)
			}
			c.Reduction, c.MaxCount = ringReduction(points), ringMaxSize/points
			return nil
		},
	},
	{
		Name: "maglev", Parameter: "the lookup table size, a prime number", Pattern: "[0-9]+", Default: "65537",
		Description: "Uses an evenly filled lookup table. Moves slightly more keys than the minimum.",
		Source:      "https://www.usenix.org/conference/nsdi16/technical-sessions/presentation/eisenbud",
		make: func(c *Client, parameter string) error {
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
		Name: "bounded", Parameter: "the load limit as a multiple of the mean, and optionally the ring points, as in 1.25/100", Pattern: "[0-9.]+(/[0-9]+)?", Default: "1.25",
		Description: "Uses a hash ring and skips full partitions. Requires the load of every key.",
		Source:      "https://arxiv.org/abs/1608.01350",
		make: func(c *Client, parameter string) error {
			b, err := ParseBoundedLoads(parameter)
			if err != nil {
				return err
			}
			c.Reduction, c.MaxCount = boundedReduction(b), ringMaxSize/b.Points
			c.Caveats = []string{"Producers need a table of all key loads; unlisted keys use the plain ring. Isolate any key that exceeds a partition's capacity."}
			return nil
		},
	},
}

// CustomMappings returns the families of mappings that no client brings. The slice is
// the caller's.
func CustomMappings() []CustomMapping { return append([]CustomMapping(nil), customs...) }

// CustomOf returns the family of a client's name, such as ring of ring:100.
func CustomOf(name string) (m CustomMapping, ok bool) {
	family, _, _ := strings.Cut(name, ":")
	for _, m := range customs {
		if m.Name == family {
			return m, true
		}
	}
	return CustomMapping{}, false
}

// Client returns the mapping of the family with its default parameter.
func (m CustomMapping) Client() *Client {
	c, err := m.With(m.Default)
	if err != nil {
		panic(err) // of the registry
	}
	return c
}

// made are the clients of families that were asked for: a name has one.
var made sync.Map // from the name to a *Client

// With returns the mapping of the family with a parameter; none is the default. The
// same parameter gives the same Client.
func (m CustomMapping) With(parameter string) (*Client, error) {
	if parameter == "" {
		parameter = m.Default
	}
	if parameter != "" && m.Parameter == "" {
		return nil, fmt.Errorf("client %s has no parameter: want %[1]s, not %[1]s:%[2]s", m.Name, parameter)
	}
	if c, ok := made.Load(m.Name + ":" + parameter); ok {
		return c.(*Client), nil
	}
	c := &Client{
		System: "Kafka", Unit: "partition", Hash: murmur2Hash, Null: Sticky, Custom: true,
		Option: "custom partitioner", Checked: VerifiedByDocs, Source: m.Source,
		Notes: []string{m.Description, "No client includes this partitioner. Every producer of the topic must implement it."},
	}
	if err := m.make(c, parameter); err != nil {
		return nil, fmt.Errorf("client %s:%s: %w", m.Name, parameter, err)
	}
	c.Name = c.Reduction.Name
	kept, _ := made.LoadOrStore(c.Name, c)
	made.Store(m.Name+":"+parameter, kept)
	return kept.(*Client), nil
}

// lookupCustom returns the mapping of a name such as jump, ring or ring:100; ok is
// false if it names no family.
func lookupCustom(name string) (c *Client, ok bool, err error) {
	m, ok := CustomOf(name)
	if !ok {
		return nil, false, nil
	}
	_, parameter, given := strings.Cut(name, ":")
	if given && parameter == "" {
		return nil, true, fmt.Errorf("client %q: the parameter is missing: want %s", name, m.Name)
	}
	c, err = m.With(parameter)
	return c, true, err
}
