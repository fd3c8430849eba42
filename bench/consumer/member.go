package consumer

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// A member tracks the partitions that the group has assigned to the consumer, and calls Config.OnAssignment.
type member struct {
	shutdown context.Context
	report   func(partitions map[string][]int32, ready bool) // may be nil

	mu      sync.Mutex // also keeps the reports in order
	owned   map[topicPartition]bool
	id      string // under which the member owns them
	joined  bool
	started bool // The group will read each record that is produced from now on.

	// The last report.
	reported map[topicPartition]bool
	ready    bool
}

func (m *member) assign(id string, partitions map[string][]int32) {
	m.update(func() {
		m.id = id
		m.joined = true
		for topic, numbers := range partitions {
			for _, partition := range numbers {
				m.owned[topicPartition{topic, partition}] = true
			}
		}
	})
}

func (m *member) revoke(partitions map[string][]int32) {
	m.update(func() {
		maps.DeleteFunc(m.owned, func(id topicPartition, _ bool) bool {
			return slices.Contains(partitions[id.topic], id.partition)
		})
	})
}

func (m *member) leave() {
	m.update(func() {
		m.joined = false
		clear(m.owned)
	})
}

// update makes a change, and reports it if the user can see a difference.
func (m *member) update(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
	ready := m.joined && m.started && m.shutdown.Err() == nil
	var visible map[topicPartition]bool
	if ready {
		visible = maps.Clone(m.owned)
	}
	if m.report == nil || ready == m.ready && maps.Equal(visible, m.reported) {
		return
	}
	m.reported, m.ready = visible, ready
	m.report(byTopic(visible), ready)
}

// ownsAs reports whether all partitions of the member, if it has any, were assigned to a member ID.
func (m *member) ownsAs(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.owned) == 0 || m.id == id
}

func (m *member) partitions() map[string][]int32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return byTopic(m.owned)
}

func byTopic(set map[topicPartition]bool) map[string][]int32 {
	partitions := map[string][]int32{}
	for id := range set {
		partitions[id.topic] = append(partitions[id.topic], id.partition)
	}
	for _, numbers := range partitions {
		slices.Sort(numbers)
	}
	return partitions
}

// trackReadiness lets the member be ready from when the group's start is fixed until ctx ends. Joining is not enough:
// another member may own the partitions, and may not have looked up their ends yet.
func (c *consumer) trackReadiness(ctx context.Context) {
	if c.OnAssignment != nil && c.start != atStart {
		for _, topic := range c.Topics {
			c.awaitOffsets(ctx, topic)
		}
	}
	c.member.update(func() { c.member.started = true })
	<-ctx.Done()
	c.member.update(func() {}) // reports the shutdown
}
