package rebuild

import "github.com/keyspread/keyspread/partition"

// A topic is a partitioned event log.
type topic struct {
	log        *eventLog
	partitions [][]int32 // ascending event indexes per partition
}

// A partitioner maps an event index to a partition.
type partitioner func(number int) int

// topic spreads the log over n partitions.
func (l *eventLog) topic(n int, place partitioner) *topic {
	t := &topic{l, make([][]int32, n)}
	for i := range l.Events {
		p := place(i)
		t.partitions[p] = append(t.partitions[p], int32(i))
	}
	return t
}

// byEntity keys events by entity.
func (l *eventLog) byEntity(n int) partitioner {
	places := make([]partition.Placement, l.Keys.Len())
	partition.NewDigests(l.Keys, client).Place(places, n)
	return func(number int) int { return int(places[l.Events[number].Entity]) }
}

// bySession keys events by session, which spreads an entity over several partitions.
func (l *eventLog) bySession(n int) partitioner {
	return func(number int) int {
		e := &l.Events[number]
		key := append([]byte(nil), l.Keys.Key(int(e.Entity))...)
		return int(client.Place(append(key, '/', '0'+e.Session), n))
	}
}

// grown switches partitioners at event from, as happens when partitions are added.
func grown(before, after partitioner, from int) partitioner {
	return func(number int) int {
		if number < from {
			return before(number)
		}
		return after(number)
	}
}
