package partition

import "fmt"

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

func rulePlacement(r Rule) Placement { return -Placement(r) - 1 }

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
