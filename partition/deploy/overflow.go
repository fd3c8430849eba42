package deploy

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/salting"
)

// Overflow diverts records from an overloaded partition, and may reorder any of its keys. See
// [salting.Overflow] for the parameters.
type Overflow struct {
	KeyRate       float64 `json:"keyRate"`           // per second, for all producers together
	PartitionRate float64 `json:"partitionRate"`     // per second, for all producers together
	DecaySeconds  float64 `json:"decaySeconds"`      // the time over which a partition's rate is measured
	ByBytes       bool    `json:"byBytes,omitempty"` // the rates count the bytes of keys, values and headers
}

func (o *Overflow) router(seed uint64) *salting.Overflow {
	const limit = 1e9 // Longer times would not fit a Duration. The router rejects this one too.
	return &salting.Overflow{
		KeyRate:       o.KeyRate,
		PartitionRate: o.PartitionRate,
		Decay:         time.Duration(min(o.DecaySeconds, limit) * 1e9),
		ByBytes:       o.ByBytes,
		Seed:          seed,
	}
}

// NewClient is like [kgo.NewClient], but the client places records as the plans say. Each plan is for another topic,
// and applies as [Plan.Partitioner] describes. A [kgo.RecordPartitioner] among opts is replaced, so pass it as
// Options.OtherTopics instead.
//
// This is the only way to run an overflow plan, which learns the load of each partition from the offsets that the
// client's records get. Such a plan names no partition, so it applies to any partition count.
// NewClient fails if there is such a plan and the client asks for no acknowledgements.
func NewClient(plans []*Plan, o Options, opts ...kgo.Opt) (*kgo.Client, error) {
	if len(plans) == 0 {
		return nil, errors.New("plan: there is none: pass the result of deploy.Load")
	}
	var hooks []kgo.Hook
	for i, plan := range slices.Backward(plans) {
		if slices.ContainsFunc(plans[:i], func(p *Plan) bool { return p.Topic == "" || p.Topic == plan.Topic }) {
			return nil, fmt.Errorf("plan: two plans are for the topic %q: remove one", plan.Topic)
		}
		p, err := plan.partitioner(o)
		if err != nil {
			return nil, err
		}
		if p.offsets != nil {
			hooks = append(hooks, p.offsets)
		}
		o.OtherTopics = p
	}
	ours := []kgo.Opt{kgo.RecordPartitioner(o.OtherTopics), kgo.WithHooks(hooks...)}
	client, err := kgo.NewClient(slices.Concat(opts, ours)...)
	if err != nil {
		return nil, err
	}
	if len(hooks) > 0 && client.OptValue(kgo.RequiredAcks) == kgo.NoAck() {
		client.Close()
		return nil, errors.New("plan: overflow needs the offsets of acknowledged records, but the client has " +
			"kgo.NoAck(): use kgo.RequiredAcks(kgo.LeaderAck()), or remove that option")
	}
	return client, nil
}

// An offsetHook passes the acknowledged offsets of a client to the overflow routers of one plan.
type offsetHook struct {
	now func() int64

	mu     sync.Mutex // Acknowledgements arrive on another goroutine than records. This also guards the routers.
	topics map[string]*salting.OverflowProducer

	lastTopic string // Most acknowledgements are for the same topic as the one before, and need no lookup.
	last      *salting.OverflowProducer
}

// add starts a router for a topic with n partitions. It replaces any earlier router of that topic.
func (h *offsetHook) add(topic string, r *routing, n int) *salting.OverflowProducer {
	router, err := r.overflow.NewProducer(n)
	if err != nil {
		panic(err) // Plan.compile has checked the parameters.
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.topics[topic] = router
	h.lastTopic, h.last = topic, router
	return router
}

// OnProduceRecordUnbuffered implements [kgo.HookProduceRecordUnbuffered].
func (h *offsetHook) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	if err != nil {
		return
	}
	h.mu.Lock()
	if r.Topic != h.lastTopic {
		h.lastTopic, h.last = r.Topic, h.topics[r.Topic]
	}
	if h.last != nil {
		h.last.Acknowledge(r.Partition, r.Offset, h.now())
	}
	h.mu.Unlock()
}
