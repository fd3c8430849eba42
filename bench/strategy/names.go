package strategy

import "reflect"

// A Kind is a built-in strategy under the one name that it has in plans, flags, scenarios and results.
type Kind struct {
	Name string
	// Default has the defaults that do not depend on the traffic. It runs exactly as the zero value of its type does.
	Default Strategy
	Help    string // what the strategy does, in one sentence
}

// Kinds returns the built-in strategies.
func Kinds() []Kind {
	return []Kind{
		{"key-hash", &KeyHash{}, "Uses the client's partitioner, so each key stays on one partition."},
		{"round-robin", &RoundRobin{}, "Ignores keys and cycles through the partitions."},
		{"sticky", &Sticky{}, "Ignores keys and fills one batch per partition."},
		{"salted", &Salted{Salts: DefaultSalts, Choose: "random", Place: "hashed"},
			"Spreads each hot key over several subkeys, such as user-8831#0 to #7."},
		{"isolated", &Isolated{Partitions: 1, Place: "hashed"}, "Reserves partitions for hot keys."},
		{"load-aware", &LoadAware{}, "Pins or salts the largest keys by load, and hashes the others."},
		{"overflow", &Overflow{}, "Diverts the excess of hot keys while their partition is overloaded."},
		{"two-choices", &TwoChoices{}, "Picks the less loaded of two partitions per key."},
		{"w-choices", &WChoices{Head: "detected"}, "Like two-choices, but frequent keys may use any partition."},
		{"d-choices", &DChoices{Head: "detected"}, "Like two-choices, but frequent keys get just enough extra choices."},
		{"threads", &Threads{Count: DefaultThreads, Buffer: DefaultBuffer},
			"Processes different keys in parallel inside each consumer, and keeps each key's order."},
		{"share-group", &ShareGroup{}, "Reads with a share group (KIP-932), so that consumers can share a partition."},
		{"shared", &Shared{}, "Tenants share all partitions, optionally with quotas or fair queuing."},
		{"dedicated", &Dedicated{Partitions: 1}, "Reserves partitions for selected tenants."},
		{"tiered", &Tiered{}, "Reserves partitions for groups of tenants."},
		{"shuffle-shard", &ShuffleShard{Partitions: DefaultShardSize},
			"Limits each tenant to a pseudo-random subset of partitions."},
	}
}

// Name returns the name of a built-in strategy, such as "salted". Any other strategy is "custom".
func Name(s Strategy) string {
	for _, kind := range Kinds() {
		if reflect.TypeOf(kind.Default) == reflect.TypeOf(s) {
			return kind.Name
		}
	}
	return "custom"
}

// Label returns the name of a strategy with its main size, such as "salted, 12 chosen salts". A label holds no key or
// tenant. A size that depends on the traffic is known only for the result of [Sizer.Sized].
func Label(s Strategy) string {
	if detailed, ok := s.(interface{ detail() string }); ok && detailed.detail() != "" {
		return Name(s) + ", " + detailed.detail()
	}
	return Name(s)
}
