package strategy

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A Kind is a built-in strategy under the one name that it has in plans, flags, scenarios and results.
type Kind struct {
	Name string // such as "key-hash"
	// Default has the defaults that do not depend on the traffic. It runs exactly as the zero value of its type does.
	Default Strategy
	Help    string // what the strategy does, in one sentence
}

// Kinds returns the built-in strategies.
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

// Forms returns further forms of the [Kinds], under the names that they have in benchmarks and on the command line. Each is
// a built-in strategy with one parameter set, so [Name] returns the name of its kind.
func Forms() []Kind {
	return []Kind{
		{"salted-chosen", &Salted{Chosen: true}, "Is salted with chosen: true, which puts the salts on the least loaded partitions."},
		{"salted-online", &Salted{HotSelection: HotSelection{Detect: "online"}},
			"Is salted with detect: online, in which each producer finds the hot keys."},
		{"isolated-topic", &Isolated{Topic: "hot"}, "Is isolated with topic: hot, which moves the hot keys to a separate topic."},
	}
}

// ForHotKeys returns the usual comparison: hashing, plain salts, chosen salts, overflow, isolation, and isolation in a
// separate topic. Plain salts need keys that can take a suffix; see [salting.TakesSuffix].
func ForHotKeys() []Strategy {
	return []Strategy{
		&KeyHash{}, &Salted{Salts: defaultSalts}, &Salted{Chosen: true}, &Overflow{}, &Isolated{}, &Isolated{Topic: "hot"},
	}
}

// MakesList reports whether a built-in strategy lists keys or tenants that it takes from the very traffic on which it runs.
// Such a list flatters the strategy if the hot keys change. A list that the caller has stated does not count.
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

// Name returns the name of a built-in strategy, such as "salted". Any other strategy is "custom".
func Name(s Strategy) string {
	for _, kind := range Kinds() {
		if reflect.TypeOf(kind.Default) == reflect.TypeOf(s) {
			return kind.Name
		}
	}
	return Custom
}

// Custom is the [Name] of every strategy that is not built in.
const Custom = "custom"

// Label returns the name of a strategy with its main size, such as "salted, 12 chosen salts". A label holds no key or
// tenant. A size that depends on the traffic is known only for the result of [Sizer.Sized].
//
// The label of any other strategy is the result of its String method, or else the name of its type.
func Label(s Strategy) string { return strings.Join(LabelParts(s), ", ") }

// LabelParts returns what [Label] joins with commas: the [ShortLabel], and then any size and additions.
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

// ShortLabel is like [Label], but leaves out the sizes and additions of a built-in strategy: "salted".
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
