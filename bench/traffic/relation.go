package traffic

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/keytemplate"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file tells a simulation whose order each record belongs to, if that is not its key's. An entity is one such user,
// tenant or other value.

// A Relation says how the records of recorded keys divide among the values of another field. For example, it says which
// customer each order belongs to.
type Relation struct {
	Values *keytable.Table // as text; their counts are not used
	Pairs  []Pair          // sorted by key; the records without a value are left out
	Rows   []int32         // the value of each row of Traffic.Trace, or -1; needed only for a replay

	// Verdict says whether a value has one key, also beyond these records.
	Verdict keytemplate.Verdict
}

// A Pair is the records that have one key and one value.
type Pair struct {
	Key, Value int32   // indexes in Traffic.Keys and in Relation.Values
	Share      float64 // of all records, from 0 to 1
}

func (t Traffic) checkOrdering() *finding.FieldError {
	r := t.Ordering
	switch {
	case r == nil:
		return nil
	case t.Keys == nil || r.Values == nil || t.KeyedBy() != ByUser || t.Order != "":
		return finding.Conflict("Order", "Ordering", "select the key and the order either in the records, or in the workload",
			"the recorded keys already have a field whose order matters")
	}
	values := int32(r.Values.Len())
	unknown := func(p Pair) bool { return p.Key < 0 || int(p.Key) >= t.Keys.Len() || p.Value < 0 || p.Value >= values }
	byKey := func(a, b Pair) int { return cmp.Compare(a.Key, b.Key) }
	if slices.ContainsFunc(r.Pairs, unknown) || !slices.IsSortedFunc(r.Pairs, byKey) {
		return finding.Invalid("Ordering.Pairs", "sort them by key, and use the indexes of the tables", "they do not fit the keys")
	}
	if t.Replays() && (len(r.Rows) != len(t.Trace) || slices.Max(r.Rows) >= values) {
		return finding.Invalid("Ordering.Rows", "give each row the index of a value, or -1", "they do not fit the trace")
	}
	return nil
}

// A valueFiller draws the value of each record from the pairs of its key. A key that has pairs is taken to have a value
// in all of its records.
type valueFiller struct {
	pairs  []Pair
	before []float64  // the sum of the shares of all earlier pairs; one longer than pairs
	ranges [][2]int32 // of the pairs, by user + 1, so that the null key comes first
}

func (s *streamPlan) newValueFiller() valueFiller {
	f := valueFiller{pairs: s.traffic.Ordering.Pairs, before: []float64{0}, ranges: make([][2]int32, 1+s.users.len())}
	for i, p := range f.pairs {
		f.before = append(f.before, f.before[i]+p.Share)
		span := &f.ranges[1+userOf(s.traffic.Keys, p.Key)]
		if span[1] == 0 {
			span[0] = int32(i)
		}
		span[1] = int32(i + 1)
	}
	return f
}

func (f valueFiller) fill(column, users []int32, base uint64, first int) {
	for i, user := range users {
		from, to := int(f.ranges[1+user][0]), int(f.ranges[1+user][1])
		if from == to {
			column[i] = -1
			continue
		}
		// The search is that of a tenantFiller.
		x := f.before[from] + float64(routers.DrawAt(base, first+i)>>11)*0x1p-53*(f.before[to]-f.before[from])
		column[i] = f.pairs[from+sort.Search(to-from-1, func(j int) bool { return f.before[from+j+1] > x })].Value
	}
}

// A rowFiller copies the value of each row of a trace.
type rowFiller struct {
	*replayer
	values []int32
}

func (f rowFiller) fill(column, _ []int32, _ uint64, first int) {
	copy(column, f.values[f.from+first:])
}

// initEntities prepares the entities, unless they are the users or the tenants, whose indexes the records have anyway.
func (s *streamPlan) initEntities() (err error) {
	switch {
	case s.traffic.Ordering != nil:
		s.entityNames = s.traffic.Ordering.Values
		s.values = s.newValueFiller()
		s.layout.value = []int32{}
	case s.order != ByKey && s.order != ByUser && s.order != ByTenant:
		if s.derivedOrder, err = s.derive(s.order); err == nil {
			s.entityNames = s.derivedOrder.index.Table()
		}
	}
	return err
}

// entitiesOf returns the entity of each record, or nil if order is per key.
func (s *Stream) entitiesOf(r recordColumns) []int32 {
	switch {
	case s.entityBuilder != nil:
		s.entity = slices.Grow(s.entity[:0], len(r.user))[:len(r.user)]
		s.entityBuilder.fill(s.entity, s, r)
		return s.entity
	case s.order == ByUser:
		return r.user
	case s.order == ByTenant:
		return r.tenant
	}
	return r.value
}

// Entities returns the number of users, tenants or other values whose records must stay in order. It returns 0 if order
// is per key.
func (s *Stream) Entities() int {
	switch {
	case s.entityNames != nil:
		return s.entityNames.Len()
	case s.order == ByUser:
		return s.users.len()
	case s.order == ByTenant:
		return len(s.users.tenants)
	}
	return 0
}

// EntityName returns the name of entity i. It panics if [Stream.Entities] is 0.
func (s *Stream) EntityName(i int) string {
	switch s.order {
	case ByUser:
		return string(s.users.appendName(nil, i))
	case ByTenant:
		return s.users.tenants[i]
	}
	return string(s.entityNames.Key(i))
}

// Pairs yields the keys that each entity can have, even if the run has no such record. The indexes are those of a batch,
// and a pair can come several times. For generated users, the shares are those of the base traffic. Pairs yields nothing if
// only the records can show the keys, as for sessions.
func (s *Stream) Pairs() iter.Seq[Pair] {
	return func(yield func(Pair) bool) {
		if r := s.traffic.Ordering; r != nil {
			for _, p := range r.Pairs {
				if !yield(Pair{userOf(s.traffic.Keys, p.Key), p.Value, p.Share}) {
					return
				}
			}
			return
		}
		keyOf, entityOf := s.classes(s.keyedBy, s.derivedKey), s.classes(s.order, s.derivedOrder)
		if keyOf == nil || entityOf == nil || template(s.keyedBy).Draws() > 1 {
			return
		}
		total := s.traffic.rate()
		for user, rate := range s.userRates() {
			if rate > 0 && !yield(Pair{keyOf(int32(user)), entityOf(int32(user)), rate / total}) {
				return
			}
		}
	}
}

// classes returns the function that gives a user its class under a template, or nil if the template has no classes.
// The class of a field is the index of its value. d may be nil.
func (s *streamPlan) classes(text string, d *derivedKeys) func(user int32) int32 {
	var of membership
	switch {
	case d != nil:
		of = d.class
	case text == ByUser:
		return func(user int32) int32 { return user }
	case text == ByTenant:
		of = s.users.tenant
	case text == ByGroup:
		of = s.users.group
	}
	if of == nil {
		return nil
	}
	return func(user int32) int32 { return of[user] }
}
