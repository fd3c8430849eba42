package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

// Config configures [Run]. The first five fields are required.
type Config struct {
	Group  string   // the group.id of the consumer group
	Topics []string // the names of the topics to consume
	// DeadLetterTopic must exist and must not be compacted. If a record is too large for it, its dead letter
	// only refers to the record; see [headers.Reference].
	DeadLetterTopic string
	// DedupKey returns the ID of the event in a record. Of the records with one ID, only one has an effect, in
	// whichever of the Topics they are; see SharedIDs. The record key is rarely that ID, because it usually names a user
	// or an account. The offset and the timestamp are not either, because a duplicate or a replay has new ones.
	//
	// It is called concurrently, and its context ends after Timeout. After an error that is marked with [Temporary],
	// the record waits and is tried again. After any other error but [ErrSkip], the record is dead-lettered with the
	// class [deadletter.Undecodable].
	//
	// Mark every error of a call to another service, because a garbled reply looks like a garbled record. These count
	// as temporary even without the mark: a timeout, a failed connection or HTTP request, and an [sr.ResponseError]
	// other than an unknown schema.
	DedupKey func(context.Context, *kgo.Record) (dedup.Key, error)
	// Handler processes a record. Make one with [AtLeastOnce], [AtMostOnce], [ExactlyOnce] or [ExactlyOnceBatch].
	Handler Handler

	// Scope separates the dedup keys of this consumer from those of others in the same store. The default is
	// Group. When you rename a group, set Scope to its old name. It then keeps its dedup keys, and on its
	// first start it copies the offsets of the last group with that scope. A second service that reads the same topic
	// with the same store sets Scope to its own group. Without Scope, both get a [ScopeError].
	Scope string
	// SharedIDs declares that an ID means the same event in all Topics, as in a topic and its retry topic. Otherwise a
	// record whose ID was processed from another topic gets a dead letter of the class [deadletter.IDConflict].
	SharedIDs bool
	// ReplacesStore is the name of a lost store, as a [StoreError] gives it. The consumer then goes on with the store
	// of its Handler, which covers only the records that are produced from then on. The setting can be removed afterwards.
	ReplacesStore string
	// Concurrency is the number of threads, which all partitions of this member share. Records of a partition
	// with the same record key run in order, and all others in parallel. Records with a null key have no order.
	// With the default of 0, each partition has one thread, and all its records run in order.
	Concurrency int
	// Timeout ends the context of each call of the handler. The default and the maximum is half the lease of the
	// store, so that no other member takes over a running record. A call that ignores its context is logged,
	// and its record key waits until it returns.
	Timeout time.Duration
	// Attempts is how often the handler may fail for a record before it is dead-lettered. The default
	// is 5. The count restarts after a restart or when the partition is reassigned. See also [Temporary].
	Attempts int
	// MinBackoff and MaxBackoff limit the delay between retries, which doubles each time and has a
	// jitter of 50%. The defaults are 100 ms and 5 s. With Concurrency, MinBackoff also sets the rate of calls in
	// an outage, which is one per MinBackoff for every four threads.
	MinBackoff, MaxBackoff time.Duration
	// GracePeriod is how long a rebalance or a shutdown waits for a running handler before it cancels
	// the handler's context. The default is Timeout, but at most half of [kgo.RebalanceTimeout], which is 60 s by default.
	GracePeriod time.Duration
	// Classifier assigns a failure class to the last error of the handler.
	Classifier deadletter.Classifier
	// OnAssignment is optional. It gets all partitions of this member, by topic and in ascending order, whenever they
	// or ready change. The first call has ready set: the member has joined the group, perhaps without partitions, and
	// the group will consume each record that is produced from then on, even if it starts at the end. When the member
	// loses its place in the group, or a shutdown begins, ready is false and the map is empty.
	//
	// Calls do not overlap, and they hold up a rebalance, so return quickly. Handlers can run before the first call
	// and after the last. The function may keep the map.
	OnAssignment func(partitions map[string][]int32, ready bool)
	// Hook is optional.
	Hook Hook
	// Logger defaults to [slog.Default].
	Logger *slog.Logger
}

func (c *Config) setDefaults() {
	c.Scope = cmp.Or(c.Scope, c.Group)
	c.Timeout = cmp.Or(c.Timeout, c.Handler.maxTimeout(), 30*time.Second) // A custom store may not tell its lease.
	c.Attempts = cmp.Or(c.Attempts, 5)
	c.MinBackoff = cmp.Or(c.MinBackoff, min(100*time.Millisecond, cmp.Or(c.MaxBackoff, time.Second)))
	c.MaxBackoff = cmp.Or(c.MaxBackoff, max(5*time.Second, c.MinBackoff))
	c.Logger = cmp.Or(c.Logger, slog.Default())
}

func (c *Config) validate() error {
	switch {
	case c.Group == "":
		return errors.New("Config.Group is empty: name the consumer group")
	case len(c.Topics) == 0:
		return errors.New("Config.Topics is empty: name the topics to consume")
	case c.DeadLetterTopic == "":
		return errors.New("Config.DeadLetterTopic is empty: name the topic for records that fail")
	case slices.Contains(c.Topics, c.DeadLetterTopic):
		return fmt.Errorf("Config.DeadLetterTopic %q is also in Config.Topics: use a separate topic", c.DeadLetterTopic)
	case c.DedupKey == nil:
		return errors.New("Config.DedupKey is nil: set a function that returns the ID of the event in a record")
	case c.Handler.invalid != nil:
		return fmt.Errorf("Config.Handler: %w", c.Handler.invalid)
	case c.Handler.attempt == nil:
		return errors.New("Config.Handler is not set: use AtLeastOnce, AtMostOnce or ExactlyOnce")
	case len(dedup.Scoped(c.Scope, nil)) > dedup.MaxKeyBytes/2:
		return fmt.Errorf("the scope %q leaves too little room for dedup keys: set a shorter Config.Scope", c.Scope)
	case c.Concurrency < 0:
		return fmt.Errorf("Config.Concurrency is %d: must be positive, or 0 for one thread per partition", c.Concurrency)
	case c.Timeout < 0:
		return fmt.Errorf("Config.Timeout is %s: must be positive", c.Timeout)
	case c.Handler.maxTimeout() > 0 && c.Timeout > c.Handler.maxTimeout():
		return fmt.Errorf("Config.Timeout is %s, but the lease of the store is only %s: raise the lease to %s",
			c.Timeout, c.Handler.lifetimes.Lease, 2*c.Timeout)
	case c.Attempts < 0:
		return fmt.Errorf("Config.Attempts is %d: must be positive", c.Attempts)
	case c.MinBackoff < 0 || c.MaxBackoff < c.MinBackoff:
		return fmt.Errorf("Config.MinBackoff is %s and MaxBackoff is %s: must be positive and in ascending order",
			c.MinBackoff, c.MaxBackoff)
	case c.GracePeriod < 0:
		return fmt.Errorf("Config.GracePeriod is %s: must be positive", c.GracePeriod)
	}
	return nil
}
