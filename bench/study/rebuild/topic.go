package rebuild

import "github.com/keyspread/keyspread/partition"

// A Topic is a log as partitions hold it.
type Topic struct {
	log        *Log
	partitions [][]int32 // numbers of the events on each, ascending
}

// A Placement says on which partition the event with a number is.
type Placement func(number int) int

// Topic spreads the log over n partitions.
func (l *Log) Topic(n int, place Placement) *Topic {
	t := &Topic{l, make([][]int32, n)}
	for i := range l.Events {
		p := place(i)
		t.partitions[p] = append(t.partitions[p], int32(i))
	}
	return t
}

// ByEntity places all events of an entity on one of n partitions.
func (l *Log) ByEntity(n int) Placement {
	places := make([]partition.Placement, l.Keys.Len())
	partition.NewDigests(l.Keys, client).Place(places, n)
	return func(number int) int { return int(places[l.Events[number].Entity]) }
}

// BySession places all events of a session of an entity on one of n partitions: those
// of the entity are on several.
func (l *Log) BySession(n int) Placement {
	return func(number int) int {
		e := &l.Events[number]
		key := append([]byte(nil), l.Keys.Key(int(e.Entity))...)
		return int(client.Place(append(key, '/', '0'+e.Session), n))
	}
}

// Grown places events as before up to a number, and from it on as after: what a topic
// holds to which partitions were added.
func Grown(before, after Placement, from int) Placement {
	return func(number int) int {
		if number < from {
			return before(number)
		}
		return after(number)
	}
}
