package traffic

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file tells a simulation whose order each record belongs to, if that is not its key's. An entity is one such user,
// tenant or other value.

// A Relation connects recorded keys with a second field, whose records must stay in order. For example, if the key is the
// order ID but each customer's records must stay in order, it says which customer each order belongs to. It is the value of
// [Traffic.Ordering].
type Relation struct {
	Values *keytable.Table // the distinct values of the second field, as text; their counts are not used
	Pairs  []Pair          // the combinations that occur, sorted by key; records without a value are left out
	Rows   []int32         // for each row of Traffic.Trace, an index in Values, or -1; required only for a replay

	// Verdict says whether all records with the same value have the same key, in general and not just in this recording.
	Verdict keytemplate.Verdict
}

// A Pair stands for all records that have one key, and one value of the field whose order matters.
type Pair struct {
	Key, Value int32   // in a Relation, indexes in Traffic.Keys and in Relation.Values
	Share      float64 // their share of all records, from 0 to 1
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

// Entities returns the number of entities. An entity is a user, a tenant or another value whose records must stay in order, as
// [Traffic.Order] or [Traffic.Ordering] selects it. The column Entity of a batch has indexes below this number. Entities
// returns 0 if order is required only for each key.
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

// EntityName returns the name of the entity with index i, such as user-7; see [Stream.Entities]. It panics if there are no
// entities.
func (s *Stream) EntityName(i int) string {
	switch s.order {
	case ByUser:
		return string(s.users.appendName(nil, i))
	case ByTenant:
		return s.users.tenants[i]
	}
	return string(s.entityNames.Key(i))
}

// Pairs yields each combination of a key and an entity (see [Stream.Entities]) that can occur, even if this run has no such
// record. Key and Value are indexes as in the columns Key and Entity of a batch. A combination can be yielded several times,
// each time with a part of its share. For generated users, the shares are those of the base traffic.
//
// Pairs yields nothing if the combinations can be found only by generating the records, as with sessions or a random part in
// the key.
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

// classes returns a function that gives the class of a user under a template, or nil if the template has no classes; see
// [derivedKeys]. If the template is a single field, the class is the index of that field's value, and d is nil.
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
