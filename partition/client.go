package partition

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"
)

// MaxPartitions is the largest valid partition count. Kafka stores the count as an int32.
const MaxPartitions = math.MaxInt32

// A Client describes one partitioner of a client library: its hash, its reduction to a partition
// number, and its handling of null and empty keys. Use [Lookup] or [Clients] to get a preset, and [FromFunc]
// for a partitioner of your own.
type Client struct {
	Name     string       // shown in results; [Lookup] finds a preset by this name
	Aliases  []string     // wrappers and frameworks that use the same partitioner
	System   string       // Kafka, Pulsar, Flink, …
	Unit     string       // the system's term: partition, shard or subtask
	Null     Rule         // handling of null keys
	Empty    Rule         // handling of empty keys
	Keyed    Rule         // handling of other keys; Hashed unless the client ignores keys
	Default  bool         // whether this is the library's default partitioner
	Option   string       // library setting that selects this partitioner, if any
	Custom   bool         // whether producers must implement it themselves; see [Jump] and [FromFunc]
	Explicit bool         // whether a framework names each partition, which bypasses any partitioner of ours
	Text     bool         // whether keys must be valid UTF-8
	MaxCount int          // maximum partition count; 0 means [MaxPartitions]
	MaxRunes int          // maximum key length in characters; 0 means unlimited
	Size     int          // required key length in bytes; 0 means any
	Checked  Verification // how the preset was verified
	Version  string       // library versions used for verification
	Source   string       // URL of the partitioner's definition
	Caveats  []string     // warnings to show with every result
	Notes    []string     // background information for the client list

	// Each of these has several fast paths that must agree, so no caller can replace a part of them.
	hash      hasher
	reduction reduction

	function *function // replaces both; nil in a preset
	preset   string    // see Client.Preset
}

// Preset returns the name under which [Lookup] finds the client's partitioner, or "" for a client from [FromFunc].
// A caller can choose any Name, so only the preset may select behaviour.
func (c *Client) Preset() string { return c.preset }

// Hash returns the name of the client's hash function, such as "murmur2".
func (c *Client) Hash() string { return c.hash.Name }

// HashBits returns the width of the client's [Digest]: 31 (Flink), 32 or 128 (Kinesis). It is 0 if there is no digest.
func (c *Client) HashBits() int { return c.hash.Bits }

// Reduction returns the name of the rule that converts the hash to a partition number, such as "mask".
func (c *Client) Reduction() string { return c.reduction.Name }

// Formula returns the client's [Client.Reduction] for display. In the formula, i is the signed hash and u the unsigned hash.
func (c *Client) Formula() string { return c.reduction.Formula }

// A Verification records how a preset was checked against the real client.
type Verification string

const (
	VerifiedByRunning Verification = "run" // compared with the output of the real client
	VerifiedByDocs    Verification = "doc" // taken from documentation
)

// A Digest is a key hash of up to 128 bits. Shorter hashes use the low bits of Lo.
type Digest struct {
	Hi, Lo uint64 // the high and the low 64 bits
}

// Place returns the placement of key among n partitions. A nil key is Kafka's null key. If the keys are not strings,
// call Place on the result of [Client.ForEncoding], because some clients hash the Java object instead of its bytes.
//
// Place accepts any key, but may panic if [Client.Allows] rejects n. It also panics, with a [*Fault], if your own
// function from [FromFunc] panics, returns a partition out of range, or gives one key two partitions. The packages that
// call Place for you return that Fault as an error, and package fault lets you do the same.
func (c *Client) Place(key []byte, n int) Placement {
	mustBeValidCount(n)
	rule := c.RuleOf(key)
	switch {
	case rule != Hashed:
		return rule.Placement()
	case c.function != nil:
		return c.function.place(key, n)
	}
	return Placement(c.reduction.Reduce(c.hash.Sum(key), n))
}

// Digest hashes key for use with [Client.Reduce] at several partition counts. The digest is
// zero unless rule is [Hashed]. Both methods panic for a client from [FromFunc], which has no hash.
func (c *Client) Digest(key []byte) (d Digest, rule Rule) {
	if rule = c.RuleOf(key); rule != Hashed {
		return Digest{}, rule
	}
	return c.hash.Sum(key), Hashed
}

// Reduce returns the partition, in [0, n), of a hashed key.
func (c *Client) Reduce(d Digest, n int) int {
	mustBeValidCount(n)
	return c.reduction.Reduce(d, n)
}

// Dividend returns the function that turns a 32-bit hash into the number whose remainder by n is the partition. For
// Java, the function clears the sign bit. Dividend returns nil if the client takes no remainder, as [Jump] does not.
func (c *Client) Dividend() func(hash uint32) uint32 { return c.reduction.Dividend }

// RuleOf returns the rule that the client applies to key.
func (c *Client) RuleOf(key []byte) Rule {
	switch {
	case key == nil:
		return c.Null
	case c.Size > 0 && len(key) != c.Size:
		return Refused
	case len(key) == 0:
		return c.Empty
	case c.Keyed != Hashed:
		return c.Keyed
	case c.Text && !utf8.Valid(key):
		return Refused
	case c.MaxRunes > 0 && utf8.RuneCount(key) > c.MaxRunes:
		return Refused
	}
	return Hashed
}

// UnplacedReason explains why key has no fixed partition, for example "round robin" or "not valid
// UTF-8". It returns "" if the key has a fixed partition.
func (c *Client) UnplacedReason(key []byte) string {
	rule := c.RuleOf(key)
	switch {
	case rule == Hashed || rule == PartitionZero:
		return ""
	case rule != Refused:
		return rule.String()
	case key == nil:
		return "a null key is not allowed"
	case c.Size > 0 && len(key) != c.Size:
		return fmt.Sprintf("%d bytes long instead of %d", len(key), c.Size)
	case len(key) == 0:
		return "an empty key is not allowed"
	case c.Text && !utf8.Valid(key):
		return "not valid UTF-8"
	default:
		return fmt.Sprintf("longer than %d characters", c.MaxRunes)
	}
}

// Raw formats the value that the client reduces to a partition. Depending on the system, this is a
// signed 32-bit hash, hash key or key group.
func (c *Client) Raw(d Digest, n int) string {
	if c.reduction.Intermediate != nil {
		return strconv.Itoa(c.reduction.Intermediate(d, n))
	}
	if c.hash.Bits == 128 {
		return d.bigInt().String()
	}
	return strconv.FormatInt(int64(int32(d.Lo)), 10)
}

// IgnoresKey reports whether the client ignores keys, and so does not preserve per-key ordering.
func (c *Client) IgnoresKey() bool { return c.Keyed != Hashed }

// Allows returns an error if the client does not support n partitions, or cannot place keys at all, as the zero Client.
func (c *Client) Allows(n int) error {
	if c == nil || c.hash.Name == "" {
		return errors.New("the client has no partitioner: get a client from partition.Lookup or partition.FromFunc")
	}
	if c.function != nil && c.function.partition == nil {
		return fmt.Errorf("partitioner %q has a nil function: pass a function to partition.FromFunc", c.Name)
	}
	if c.MaxCount > 0 && n > c.MaxCount {
		return fmt.Errorf("%s has at most %d %ss, not %d", c.Name, c.MaxCount, c.Unit, n)
	}
	return CheckCount(n)
}

// CheckCount returns an error unless n is between 1 and [MaxPartitions].
func CheckCount(n int) error {
	if n < 1 || n > MaxPartitions {
		return fmt.Errorf("partition count %d is out of range: want 1 to %d", n, MaxPartitions)
	}
	return nil
}

func mustBeValidCount(n int) {
	if n < 1 || n > MaxPartitions {
		panic(CheckCount(n))
	}
}

// A Rule describes how a client handles null, empty or ordinary keys. Only [Hashed] and
// [PartitionZero] give a key a fixed partition.
type Rule uint8

const (
	Hashed          Rule = iota // hashed; a null key is treated as empty
	PartitionZero               // always partition 0
	Sticky                      // one partition for a batch or a number of bytes, then another
	StickyRandom                // one random partition for a linger time, then another
	Random                      // a random partition for each record
	RandomAvailable             // a random partition for each record, among those with a leader
	RoundRobin                  // each partition in turn
	Refused                     // the client rejects the key
)

var ruleNames = [...]string{
	Hashed:          "hashed",
	PartitionZero:   "partition 0",
	Sticky:          "sticky",
	StickyRandom:    "random, sticky",
	Random:          "random",
	RandomAvailable: "random among available",
	RoundRobin:      "round robin",
	Refused:         "refused",
}

// String returns the name used in output.
func (r Rule) String() string {
	if int(r) < len(ruleNames) {
		return ruleNames[r]
	}
	return fmt.Sprintf("Rule(%d)", uint8(r))
}

// Decides reports whether the key alone determines the partition.
func (r Rule) Decides() bool { return r == Hashed || r == PartitionZero }

// A Placement is either a partition number or, if the key has no fixed partition, the [Rule] that
// applies. Rules are encoded as negative values to save memory.
type Placement int32

// Placement returns what the rule alone says about a key's partition. Only for [PartitionZero] is the result decided.
func (r Rule) Placement() Placement {
	if r == PartitionZero {
		return 0
	}
	return -Placement(r) - 1
}

// Decided reports whether the key alone determines the partition.
func (p Placement) Decided() bool { return p >= 0 }

// Partition returns the partition, or false if the key does not determine it.
func (p Placement) Partition() (partition int, ok bool) {
	if p < 0 {
		return 0, false
	}
	return int(p), true
}

// Rule returns [Hashed] for a fixed partition, and otherwise the rule that applies.
func (p Placement) Rule() Rule {
	if p >= 0 {
		return Hashed
	}
	return Rule(-p - 1)
}

// String returns the partition number or the rule name.
func (p Placement) String() string {
	if p >= 0 {
		return fmt.Sprint(int32(p))
	}
	return p.Rule().String()
}

// KnownImbalance returns the imbalance that the client's hash gives short numbered keys on n partitions, if it is
// known to spread them unevenly. Otherwise it returns 0.
//
// Java's String.hashCode is a polynomial in 31. For short keys, its value modulo 31 depends mostly
// on the last character. Modulo 30 and 32 it depends on the sum and the alternating sum of the
// characters. The imbalances were measured for user-0 to user-99999; see TestKnownImbalance.
func (c *Client) KnownImbalance(n int) float64 {
	if name := c.hash.Name; name != "javahash" && name != "javahash-utf8" {
		return 0
	}
	for _, known := range []struct {
		divisor   int
		imbalance float64
	}{{31, 2.8}, {32, 1.8}, {30, 1.7}} { // worst first
		if n%known.divisor == 0 {
			return known.imbalance
		}
	}
	return 0
}
