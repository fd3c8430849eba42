package deadletter

// States returns the six states that a record can be in.
func States() []State {
	return []State{Quarantined, UnderReview, SchemaCheck, IdempotencyCheck, Replayed, Archived}
}

func Orders() []Order { return []Order{SchemaFirst, IdempotencyFirst} }

func Dispositions() []Disposition {
	var all []Disposition
	for d := Reprocessed; d <= Malformed; d++ {
		all = append(all, d)
	}
	return all
}

var Allows = checkEdge

func (q *Queue) Order() Order { return q.order }
