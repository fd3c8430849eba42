package strategy

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A Kind describes a built-in strategy, for programs that list the strategies or look one up by name.
type Kind struct {
	Name string // the name that it has in plans, flags, scenario files and results, such as "key-hash"
	// Default is the strategy with those defaults filled in that do not depend on the traffic. For an element of [Kinds], it
	// runs exactly as the zero value of its type does.
	Default Strategy
	Help    string // what the strategy does, in one sentence
}

// Kinds returns a description of each built-in strategy that has a name, starting with "key-hash".
func Kinds() []Kind {
	return []Kind{
		{"key-hash", &KeyHash{}, "Uses the client's partitioner, so each key stays on one partition."},
		{"no-key", &NoKey{}, "Sends null keys, which the client spreads by its own rule."},
		{"round-robin", &RoundRobin{}, "Ignores keys and cycles through the partitions."},
		{"sticky", &Sticky{}, "Ignores keys and fills one batch per partition."},
		{"salted", &Salted{}, "Spreads each hot key with the suffixes #0 to #7, or with suffixes that hash to quiet partitions."},
		{"pinned", &Pinned{}, "Sends each of the largest keys to one partition that is chosen by load."},
		{"isolated", &Isolated{}, "Gives each hot key a partition to itself, in place or in a separate topic."},
		{"overflow", &Overflow{}, "Diverts records from an overloaded partition, and may reorder any of its keys."},
		{"two-choices", &TwoChoices{}, "Picks the less loaded of two partitions per key."},
		{"w-choices", &WChoices{Head: "detected"}, "Like two-choices, but frequent keys may use any partition."},
		{"d-choices", &DChoices{Head: "detected"}, "Like two-choices, but frequent keys get just enough extra choices."},
		{"threads", &Threads{Count: DefaultThreads, Buffer: DefaultBuffer},
			"Processes different keys in parallel inside each consumer, and keeps each key's order."},
		{"share-group", &ShareGroup{}, "Reads with a share group (KIP-932), so that consumers can share a partition."},
		{"quota", &Quota{}, "Limits the rate of each tenant."},
		{"fair-queue", &FairQueue{}, "Lets the tenants of each consumer take turns."},
		{"dedicated", &Dedicated{}, "Gives the noisy tenant, or each selected one, a topic and consumers of its own."},
		{"per-tenant", &PerTenant{}, "Reserves partitions of the topic for large tenants."},
		{"shuffle-shard", &ShuffleShard{Partitions: DefaultShardSize},
			"Limits each tenant to a pseudo-random subset of partitions."},
	}
}

// Forms returns common variants of the [Kinds], under the names that they have in benchmarks and on the command line. For
// example, "salted-chosen" is a [Salted] with Chosen set. [Name] does not tell variants apart, and returns "salted" for that
// one.
func Forms() []Kind {
	return []Kind{
		{"salted-chosen", &Salted{Chosen: true}, "Is salted with chosen: true, which puts the salts on the least loaded partitions."},
		{"salted-online", &Salted{HotSelection: HotSelection{Detect: "online"}},
			"Is salted with detect: online, in which each producer finds the hot keys."},
		{"isolated-topic", &Isolated{Topic: "hot"}, "Is isolated with topic: hot, which moves the hot keys to a separate topic."},
	}
}

// ForHotKeys returns the strategies that are usually compared for traffic with a hot key, in this order: key hashing, 8 plain
// salts, chosen salts, overflow, isolation, and isolation in a separate topic. Plain salts need a key encoding that allows a
// suffix; see [salting.TakesSuffix].
func ForHotKeys() []Strategy {
	return []Strategy{
		&KeyHash{}, &Salted{Salts: defaultSalts}, &Salted{Chosen: true}, &Overflow{}, &Isolated{}, &Isolated{Topic: "hot"},
	}
}

// MakesList reports whether a built-in strategy is given its hot keys or large tenants in advance, from the very traffic on
// which it runs. If the hot keys change over time, such a strategy does better in the simulation than it would in production.
// The result is false if the caller has named the keys or tenants, and for strategies that are not built in.
func MakesList(s Strategy) bool {
	switch s := s.(type) {
	case *Salted:
		return s != nil && s.Table == nil && s.Keys == nil && !s.online()
	case *Isolated:
		return s.Table == nil && s.Keys == nil && !s.online()
	case *Pinned:
		return s.Table == nil
	case *Dedicated:
		return s.Tenants == nil || MakesList(s.Salted)
	case *ShuffleShard:
		return MakesList(s.Salted)
	case *PerTenant:
		return s.Pools == nil || slices.ContainsFunc(s.Pools, func(p Pool) bool { return p.Tenants == nil }) || MakesList(s.Salted)
	}
	return false
}

// Name returns the name that a strategy has among the [Kinds], such as "salted". For any other strategy, including one from
// [FromFunc], it returns [Custom]. To show a strategy to people, use [Label].
func Name(s Strategy) string {
	for _, kind := range Kinds() {
		if reflect.TypeOf(kind.Default) == reflect.TypeOf(s) {
			return kind.Name
		}
	}
	return Custom
}

// Custom is the [Name] of every strategy that is not among the [Kinds].
const Custom = "custom"

// Label returns the text by which tables and charts identify a strategy. For one of the [Kinds], that is its name with its
// main parameter, such as "salted, 12 chosen salts", and never contains a key or a tenant. A parameter that depends on the
// traffic appears only if s is the result of [Sizer.Sized].
//
// For a strategy from [FromFunc], the label is the name that was passed to FromFunc. For any other, it is the result of its
// String method, or else the name of its type.
func Label(s Strategy) string { return strings.Join(LabelParts(s), ", ") }

// LabelParts returns the parts that [Label] joins with commas: the [ShortLabel], the main parameter if there is one, and any
// options such as "online" or "quota".
func LabelParts(s Strategy) []string {
	parts := []string{ShortLabel(s)}
	if Name(s) == Custom || !reflect.Indirect(reflect.ValueOf(s)).IsValid() {
		return parts
	}
	if detailed, ok := s.(interface{ detail() string }); ok && detailed.detail() != "" {
		parts = append(parts, detailed.detail())
	}
	if sharing, ok := s.(interface{ additions() []string }); ok {
		parts = append(parts, sharing.additions()...)
	}
	return parts
}

// ShortLabel is like [Label], but leaves out the parameters of a built-in strategy. It returns "salted" in place of
// "salted, 8 salts".
func ShortLabel(s Strategy) string {
	name, value := Name(s), reflect.Indirect(reflect.ValueOf(s))
	if name != Custom || !value.IsValid() {
		return name
	}
	if named, ok := s.(fmt.Stringer); ok {
		return cmp.Or(named.String(), Custom)
	}
	return cmp.Or(value.Type().Name(), Custom)
}
