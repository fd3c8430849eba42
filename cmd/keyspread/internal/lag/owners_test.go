package lag

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestOwners(t *testing.T) {
	reader := func(topic string, partitions ...int) *Member {
		m := new(Member)
		for _, p := range partitions {
			m.Partitions = append(m.Partitions, TopicPartition{Topic: topic, Partition: p})
		}
		return m
	}
	owners := func(members ...*Member) []int { return (&Group{Members: members}).Owners("orders") }
	assert.DeepEqual(t, owners(reader("orders", 1), reader("orders", 0, 2), reader("other", 0)), []int{0, 1, 0})
	assert.DeepEqual(t, owners(reader("orders", 0, 1), reader("orders")), []int{1, 1})
	assert.Assert(t, owners(reader("orders", 0, 2)) == nil)
	assert.Assert(t, owners(reader("orders", 0, 1), reader("orders", 1)) == nil)
	assert.Assert(t, owners() == nil)
}
