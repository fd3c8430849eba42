package strategy

// A KeyDropper is a Strategy that sends records without their keys, as [RoundRobin] does. Consumer threads may then
// process the records of one key at the same time. The simulation still knows the keys, and so counts the order that is lost.
//
// The router must not promise to keep a key on one partition. The cost of a switch assumes that it spreads the records evenly.
type KeyDropper interface {
	// DropsKeys reports whether every record has a null key.
	DropsKeys() bool
}

// A ThreadUser is a Strategy whose consumers process different keys in parallel, as those of [Threads] do.
type ThreadUser interface {
	// UsesThreads returns the threads of each consumer, or nil to keep those of the experiment's group.
	UsesThreads() *Threads
}

// A ShareGroupUser is a Strategy that reads the topic with a share group, as [ShareGroup] does. The members of a share
// group have no threads, so a run fails if a strategy asks for both.
type ShareGroupUser interface {
	// UsesShareGroup returns the share group, or nil to keep the experiment's consumer group.
	UsesShareGroup() *ShareGroup
}

// A Diverter is a Strategy that sends only some records to another partition than the client would, as [Overflow] does.
type Diverter interface {
	// Diverts reports whether the result should count those records and their keys. For that, a run routes every record twice.
	Diverts() bool
}

// CountsRecords reports whether a strategy diverts or limits records by their number, as overflow and quotas do. Such a
// strategy cannot be simulated on traffic whose counts are durations.
func CountsRecords(s Strategy) bool {
	diverter, canDivert := s.(Diverter)
	policy, hasPolicy := s.(TenantPolicy)
	return canDivert && diverter.Diverts() || hasPolicy && policy.Policy().Quota != nil
}

// A PartitionerKeeper is a Strategy that routes with [StreamInfo.ClientBuilder] on purpose, as [KeyHash] and [Threads] do.
// Any other strategy gets a finding if it changes nothing.
type PartitionerKeeper interface {
	// KeepsPartitioner reports whether every record goes where the client sends it. A run fails if a key then does not.
	KeepsPartitioner() bool
}

// A RateFollower is a Strategy that can treat other keys at other times, by their [StreamInfo.Rates].
type RateFollower interface {
	// FollowsRates reports whether the strategy does so. Its routing in one window of a trace then says nothing about the others.
	FollowsRates() bool
}
