package strategy

// A KeyDropper is a [Strategy] that sends records with null keys, as [RoundRobin] does. The threads of a consumer may then
// process records of the same original key at the same time. The simulation still knows those keys, and so reports the
// ordering loss.
//
// A run fails if the router nevertheless promises to keep a key on one partition. The cost of the rollout is calculated on the
// assumption that the router spreads the records evenly.
type KeyDropper interface {
	// DropsKeys reports whether the strategy sends every record with a null key.
	DropsKeys() bool
}

// A ThreadUser is a [Strategy] whose consumers process different keys in parallel, as those of [Threads] do.
type ThreadUser interface {
	// UsesThreads returns the thread pool of each consumer, or nil to keep the threads that the experiment's group has.
	UsesThreads() *Threads
}

// A ShareGroupUser is a [Strategy] that reads the topic with a share group, as [ShareGroup] does. The members of a share group
// have a single thread, so a run fails if a strategy also asks for threads as a [ThreadUser].
type ShareGroupUser interface {
	// UsesShareGroup returns the share group, or nil to keep the experiment's consumer group.
	UsesShareGroup() *ShareGroup
}

// A Diverter is a [Strategy] that sends most records where the client would, and diverts only some to another partition, as
// [Overflow] does.
type Diverter interface {
	// Diverts reports whether the result should count the diverted records and their keys, in DivertedShare and DivertedKeys.
	// That takes time, because the run then routes every record with the client's partitioner too.
	Diverts() bool
}

// CountsRecords reports whether a strategy diverts or limits records according to their number, as [Overflow] and a [Quota]
// do. Recorded traffic can weight its keys by processing time instead of by records. An experiment with such traffic and such
// a strategy is invalid.
func CountsRecords(s Strategy) bool {
	diverter, canDivert := s.(Diverter)
	policy, hasPolicy := s.(TenantPolicy)
	return canDivert && diverter.Diverts() || hasPolicy && policy.Policy().Quota != nil
}

// A PartitionerKeeper is a [Strategy] that deliberately routes with [StreamInfo.ClientBuilder], as [KeyHash] and [Threads] do.
// If any other strategy turns out to change nothing, its result gets the finding finding.NoEffect.
type PartitionerKeeper interface {
	// KeepsPartitioner reports whether every record goes where the client would send it. If it returns true, and the router
	// puts a key elsewhere, the run fails.
	KeepsPartitioner() bool
}

// A RateFollower is a [Strategy] that treats different keys as hot at different times, according to [StreamInfo.Rates].
type RateFollower interface {
	// FollowsRates reports whether the strategy does so with its present parameters. A run then does not assume that the
	// routing in one window of a recorded trace also holds in the others.
	FollowsRates() bool
}

// A KeyLister is a [Strategy] that can be given its hot keys, as a plan gives them to [Pinned], [Isolated] and [Salted]. If that
// list comes from the traffic of the run, and the hot keys change, the result is marked as hindsight.
type KeyLister interface {
	// ListsKeys reports whether the strategy has been given its hot keys.
	ListsKeys() bool
}

// ListsKeys implements [KeyLister].
func (s *Pinned) ListsKeys() bool { return s.Table != nil }

// ListsKeys implements [KeyLister].
func (s *Isolated) ListsKeys() bool { return s.Table != nil || s.Keys != nil }

// ListsKeys implements [KeyLister].
func (s *Salted) ListsKeys() bool { return s.Table != nil || s.Keys != nil }
