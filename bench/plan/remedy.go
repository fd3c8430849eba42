package plan

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file has the options that the planner compares, and the reasons that can rule one out.

// A Choice is one of the options that the planner compares, such as more partitions or salting. It says what kind of change a
// plan makes, and a [Proposal] adds the sizes.
type Choice string

// These are the options. From Partitions to PerTenant, a plan may also add consumers, threads or partitions.
const (
	// Today changes nothing.
	Today Choice = "today"

	// Consumers adds consumers to the group.
	Consumers Choice = "consumers"

	// Threads lets each consumer process different keys in parallel, and each key in order. It needs Demand.PerThread.
	Threads Choice = "threads"

	// Partitions creates a new topic or adds partitions to an existing one, with plain key hashing.
	Partitions Choice = "partitions"

	// Pinned sends each hot key to one chosen, lightly loaded partition, which it shares with other keys.
	Pinned Choice = "pinned"

	// Isolated gives each hot key a partition to itself.
	Isolated Choice = "isolated"

	// Salted spreads hot keys over several chosen partitions each, and so gives up their order.
	Salted Choice = "salted"

	// Overflow uses a partitioner that diverts records of large keys from a partition while that is overloaded. Any key can
	// lose its order.
	Overflow Choice = "overflow"

	// NoKey has the producers send a null key, which gives up all order.
	NoKey Choice = "no-key"

	// ShareGroup reads the topic with a share group (KIP-932), in which several consumers read each partition. That gives up
	// all order.
	ShareGroup Choice = "share-group"

	// PerTenant gives large tenants dedicated partitions, and every tenant a quota.
	PerTenant Choice = "per-tenant"

	// Quota gives every tenant a quota, which is a rate limit in the producers, and keeps today's topic and group.
	Quota Choice = "quota"
)

// NewKey is the option that changes the record key, and keeps today's topic and group. An advice has it only with
// [Demand.OldKey], and Demand.Choice cannot select it.
const NewKey Choice = "new-key"

// Choices returns the options that [Demand.Choice] can select. Of two plans with the same cost, the planner recommends the one
// that is earlier in this list.
func Choices() []Choice {
	return []Choice{Today, Consumers, Threads, Partitions, Pinned, Isolated, Salted, Overflow, NoKey, ShareGroup, PerTenant, Quota}
}

// Routes reports whether c needs custom routing in every producer, as [Pinned], [Isolated], [Salted], [Overflow] and
// [PerTenant] do.
func (c Choice) Routes() bool { return c.treatsHotKeys() || c == PerTenant }

// LimitsTenants reports whether c needs a rate limiter for each tenant in every producer, as [PerTenant] and [Quota] do.
func (c Choice) LimitsTenants() bool { return c == PerTenant || c == Quota }

// countsRecords reports whether the producers act on the number of records under c.
func (c Choice) countsRecords() bool { return c == Overflow || c.LimitsTenants() }

// checkDurations returns an error if one of the remedies counts records, while the traffic counts durations. A producer cannot
// know that some records take longer than others.
func checkDurations(t *traffic.Traffic, remedies ...Choice) error {
	if i := slices.IndexFunc(remedies, Choice.countsRecords); i >= 0 && finding.Has(t.Findings, finding.CountedDurations) {
		return finding.Invalid("Traffic.Keys", "count the records, or use another option",
			"the option %s counts records, but the counts of the input are durations", remedies[i])
	}
	return nil
}

func (c Choice) treatsHotKeys() bool { return c.ListsKeys() || c == Overflow }

// ListsKeys reports whether c routes a list of hot keys, which must be known in advance, as [Pinned], [Isolated] and [Salted]
// do.
func (c Choice) ListsKeys() bool { return c == Pinned || c == Isolated || c == Salted }

// Reorders reports whether c gives up the order of some or all keys, as [Salted], [Overflow], [NoKey] and [ShareGroup] do.
func (c Choice) Reorders() bool { return c == Salted || c == Overflow || c.IgnoresOrder() }

// IgnoresOrder reports whether c gives up the order of every key, as [NoKey] and [ShareGroup] do.
func (c Choice) IgnoresOrder() bool { return c == NoKey || c == ShareGroup }

// An Obstacle is the reason why a plan is not feasible. It is empty for a feasible plan.
type Obstacle string

// These are the obstacles. A plan with one of the first two usually has no size, unless it is for [Today] or for the count
// Demand.To.
const (
	// KeyTooLarge means that one key needs all that a thread or a partition can do, and the option does not split it. See
	// [Advice.Oversized] and [Advice.ReorderingWayOut].
	KeyTooLarge Obstacle = "key-too-large"

	// Overloaded means that no size within the limits of the demand keeps up with the traffic and can clear a backlog. See
	// [Advice.Binding].
	Overloaded Obstacle = "overloaded"

	// OtherCount means that the option does not lead to the partition count in Demand.To.
	OtherCount Obstacle = "other-count"

	// KeysMustStay means that the option would move keys of a compacted or joined topic.
	KeysMustStay Obstacle = "keys-must-stay"

	// OtherClient means that the client library of the producers or the consumers cannot run the option; see [Choice.RunsOn].
	OtherClient Obstacle = "other-client"

	// BreaksOrder means that the option gives up order, and needs Demand.AllowReorder or Demand.Unordered.
	BreaksOrder Obstacle = "breaks-order"

	// TooSlow means that the plan misses the latency target.
	TooSlow Obstacle = "too-slow"

	// Contradicted means that the plan fails in its simulation, although its calculated loads fit.
	Contradicted Obstacle = "contradicted"

	// Outgrown means that the plan keeps the quotas of Demand.Base, which now throttle a tenant.
	Outgrown Obstacle = "outgrown"

	// NotRanked occurs only in [Advice.Unfit]. The planner left the option out, and would size it if Demand.Choice selected it.
	NotRanked Obstacle = "not-ranked"

	// Blocked means that [Advice.Findings] has a blocker, so that no figure can be trusted.
	Blocked Obstacle = "blocked"
)

// RunsOn reports whether c can be carried out with the given producer client and consumer library, neither of which may be nil.
// Any client can name the partition for a listed key or a tenant. But [Overflow] needs keyspread's own partitioner, [NoKey] a
// client that spreads null keys, [ShareGroup] a library with a share consumer, and [Threads] a library other than Kafka
// Streams.
func (c Choice) RunsOn(producer *partition.Client, consumer *clientlib.Library) bool {
	switch c {
	case Overflow:
		return clientlib.Of(producer).Overflow && !producer.Explicit
	case NoKey:
		// Some clients send all null keys to one partition, which would be the hottest key of all.
		return !producer.Null.Decides() && producer.Null != partition.Refused
	case ShareGroup:
		return consumer.Share != nil
	case Threads:
		// A stream thread processes each of its partitions in order, so it is a consumer of its own.
		return consumer.Threads != clientlib.StreamThreads
	}
	return true
}
