package journal

// States returns the six states that a record can be in.
func States() []State {
	return []State{Quarantined, UnderReview, SchemaCheck, IdempotencyCheck, Replayed, Archived}
}

func Orders() []Order { return []Order{SchemaFirst, IdempotencyFirst} }

func Dispositions() []Disposition {
	var all []Disposition
	for d := Reprocessed; d <= Refused; d++ {
		all = append(all, d)
	}
	return all
}

var Allows = checkEdge

func (q *Queue) Order() Order { return q.order }

type Edge = edge

func (o Order) Edges() []Edge                 { return o.edges() }
func (o Order) Extensions() []Edge            { return extensions() }
func (o Order) Checks() (first, second State) { return o.checks() }
func (s State) Final() bool                   { return s.final() }
func (r *Record) Passed(check State) bool     { return r.passed[check] }
