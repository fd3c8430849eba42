package workload

import (
	"cmp"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/partition"
)

// A Stream makes the records of a [Traffic] in the order of their times, a batch
// at a time. It is for one goroutine; [Stream.From] makes others of the same
// records.
type Stream struct {
	*scene
	slice     int64 // number of the current slice
	open      bool
	first     int // index in the slice of the first record of the batch
	following int // and of the first one after it

	components []*component // the base first
	active     []*component // in the slice
	merge      merger

	out      records
	key      []int32       // room for keys that are not the users
	sessions *sessionClock // nil unless keys are sessions
}

// A scene is what all streams of the same records share, and nobody changes.
type scene struct {
	traffic Traffic
	seed    uint64
	run     int64 // duration, ns
	length  int64 // of a slice, ns
	slices  int64

	people *people
	keys   *partition.KeyTable
	hot    []hotKey
	null   float64 // share of the base records that have no key
	who    filler  // of the base; nil in a replay
	sizes  filler  // nil if unknown
	width  records // which columns there are, besides time and user
	starts []int32 // first session key of each user; nil unless keys are sessions
}

// Open prepares the records that a random seed determines. It takes time and
// memory in proportion to the users, except that with sessions as keys it counts
// through the records once, since a table of the keys must be known before the
// first. The error is a [*TrafficError].
func (t Traffic) Open(seed uint64) (*Stream, error) {
	if err := t.Validate(); err != nil {
		return nil, err
	}
	s := &scene{traffic: t, seed: seed, run: int64(t.Length())}
	s.length = sliceLength(t.rate())
	s.slices = (s.run-1)/s.length + 1
	for _, step := range []func() error{s.findPeople, s.findGroups, s.findHot, s.nameKeys} {
		if err := step(); err != nil {
			return nil, trafficError(err)
		}
	}
	s.chooseColumns()
	return s.stream(), nil
}

// trafficError makes a TrafficError of any other.
func trafficError(err error) error {
	if _, ok := err.(*TrafficError); ok {
		return err
	}
	return &TrafficError{Field: "workload", Problem: err.Error(), Err: err}
}

// sliceLength returns the power of ten in ns that holds up to 100,000 records.
// Hot keys do not count: without them the records of the others are the same.
func sliceLength(rate float64) int64 {
	power := math.Floor(math.Log10(1e5 * second / rate))
	return int64(math.Pow(10, max(0, min(power, 18))))
}

func (s *scene) findPeople() (err error) {
	t := s.traffic
	s.null = t.NullShare
	if t.Sizes != nil {
		s.sizes = t.Sizes.filler()
	}
	law := t.Users.Distribution
	switch {
	case t.Profile != nil:
		var null float64
		if s.people, null, err = profiled(t.Profile); err != nil {
			return err
		}
		s.null += (1 - s.null) * null
		if t.Sizes == nil {
			s.sizes = sizesOfTable(t.Profile)
		}
	case t.Replay != nil:
		s.people = replayedPeople(t.Replay)
		if t.Sizes == nil {
			s.sizes = sizesOfTrace(t.Replay.Trace)
		}
		return nil
	default:
		law = t.Users.law()
		s.people = synthetic(t.Users)
	}
	s.who, err = s.people.who(law)
	return err
}

func (s *scene) findGroups() (err error) {
	t, p := s.traffic, s.people
	if t.Tenants.Count > 0 {
		p.tenants, p.roam = numbered(tenantPrefix, t.Tenants.Count), nil
		if p.tenant, err = assign(p.base, t.Tenants, s.generator(tenantStream)); err != nil {
			return err
		}
	}
	if t.Groups.Count > 0 {
		p.groups = numbered(cmp.Or(t.Group, defaultGroup)+"-", t.Groups.Count)
		if p.group, err = assign(p.base, t.Groups, s.generator(groupStream)); err != nil {
			return err
		}
	}
	return nil
}

// generator returns one for what is drawn once a run.
func (s *scene) generator(stream uint64) generator {
	return generator(partition.DrawBase(s.seed, stream, 0))
}

// chooseColumns says which columns batches have.
func (s *scene) chooseColumns() {
	have := []int32{}
	if s.null > 0 {
		s.width.mask = have
	}
	if s.people.tenants != nil {
		s.width.tenant = have
	}
	if s.sizes != nil {
		s.width.bytes = have
	}
	if s.traffic.Producers > 1 {
		s.width.source = have
	}
}

// stream returns a stream at the beginning.
func (s *scene) stream() *Stream {
	size := cmp.Or(s.traffic.BatchSize, DefaultBatchSize)
	st := &Stream{scene: s, out: newRecords(size, s.width)}
	st.components = append(st.components, s.baseComponent())
	for i, h := range s.hot {
		st.components = append(st.components, s.hotComponent(i, h))
	}
	if key := s.traffic.key(); key == BySession || key == ByGroup || s.null > 0 {
		st.key = make([]int32, size)
	}
	if s.starts != nil {
		st.sessions = newSessionClock(s.traffic.Sessions, s.starts)
	}
	return st
}

// component returns a component with the fillers of the columns there are.
func (s *scene) component(seed uint64, null float64) *component {
	c := &component{seed: seed, to: s.run}
	if s.width.mask != nil {
		c.fillers[0] = nullShare(null)
	}
	if s.width.tenant != nil {
		c.fillers[1] = s.people.tenant
	}
	if s.width.bytes != nil {
		c.fillers[2] = s.sizes
	}
	if s.width.source != nil {
		c.fillers[3] = oneOf(s.traffic.Producers)
	}
	return c
}

func (s *scene) baseComponent() *component {
	c := s.component(s.seed, s.null)
	if t := s.traffic.Replay; t != nil {
		s.replay(c, t)
	} else {
		c.process = s.traffic.arrivals().base(s.traffic.Rate, s.run, s.seed)
		c.who = s.who
	}
	if len(s.hot) > 0 {
		c.buffer = newRecords(mergeSize, s.width)
	}
	return c
}

// replay makes a component that of a replay.
func (s *scene) replay(c *component, r *Replay) {
	p := newReplayer(r)
	c.process, c.who = p, replayed{p, r.Trace.key}
	if s.traffic.Tenants.Count == 0 && r.Trace.tenant != nil {
		c.fillers[1] = replayed{p, r.Trace.tenant}
	}
	if s.traffic.Sizes == nil && r.Trace.bytes != nil {
		c.fillers[2] = replayed{p, r.Trace.bytes}
	}
}

// mergeSize is how many records of a component are made at a time to be merged.
const mergeSize = 512

func (s *scene) hotComponent(i int, h hotKey) *component {
	c := s.component(partition.Draw(s.seed, extraStream, 0, i), 0)
	c.process = s.traffic.arrivals().extra(h.Rate, h.From, h.To)
	c.who, c.from, c.to, c.order = h.who, h.From, h.To, i+1
	c.buffer = newRecords(mergeSize, s.width)
	return c
}

// From returns another stream of the same records, which begins with a slice: so
// that several goroutines may go through them, or through parts of them, without
// preparing them again. A stream whose keys are sessions can only begin with slice
// 0, since what session a user is in depends on all records before.
func (s *Stream) From(slice int64) (*Stream, error) {
	if slice < 0 || slice > s.slices {
		return nil, fmt.Errorf("cannot begin with slice %d: the stream has %d", slice, s.slices)
	}
	if slice > 0 && s.starts != nil {
		return nil, fmt.Errorf("cannot begin with slice %d: sessions depend on the slices before it", slice)
	}
	st := s.stream()
	st.slice = slice
	return st, nil
}

// Duration returns how long the run lasts, in ns.
func (s *Stream) Duration() int64 { return s.run }

// Keys returns the keys that records may have. They have no counts: how many
// records each has only the stream tells, and [Stream.Rates] how many to expect.
func (s *Stream) Keys() *partition.KeyTable { return s.keys }

// Tenants returns the names of the tenants, nil if there are none.
func (s *Stream) Tenants() []string { return s.people.tenants }

// Entities returns how many there are whose order matters, if that is not the
// key's own, else 0.
func (s *Stream) Entities() int {
	switch s.traffic.order() {
	case ByUser:
		return s.people.len()
	case ByTenant:
		return len(s.people.tenants)
	}
	return 0
}

// EntityName returns the name of one of them.
func (s *Stream) EntityName(i int) string {
	switch s.traffic.order() {
	case ByUser:
		return s.people.name(i)
	case ByTenant:
		return s.people.tenants[i]
	}
	panic(fmt.Sprintf("entity %d of a stream whose entities are its keys", i))
}

// Next sets b to the next records and returns false if there are none. The
// columns are the stream's: they hold until the next call.
func (s *Stream) Next(b *partition.Batch) bool {
	r, ok := s.next()
	if !ok {
		*b = partition.Batch{}
		return false
	}
	*b = partition.Batch{Slice: s.slice, First: s.first, Time: r.time, Tenant: r.tenant, Bytes: r.bytes, Source: r.source}
	b.Key = s.keysOf(r)
	switch s.traffic.order() {
	case ByUser:
		b.Entity = r.user
	case ByTenant:
		b.Entity = r.tenant
	}
	return true
}

// next returns the next records, which begin with record s.first of the slice.
func (s *Stream) next() (records, bool) {
	for s.slice < s.slices {
		if !s.open {
			s.openSlice()
		}
		s.first = s.following
		if n := s.fill(); n > 0 {
			s.following += n
			return s.out.cut(n), true
		}
		s.open = false
		s.slice++
	}
	return records{}, false
}

// openSlice opens the components that have records in the slice.
func (s *Stream) openSlice() {
	start := s.slice * s.length
	end := min(start+s.length, s.run)
	s.active = s.active[:0]
	for _, c := range s.components {
		if c.from < end && c.to > start {
			c.open(s.slice, start, end)
			s.active = append(s.active, c)
		}
	}
	if len(s.active) > 1 {
		s.merge.open(s.active)
	}
	s.open, s.following = true, 0
}

func (s *Stream) fill() int {
	if len(s.active) > 1 {
		return s.merge.fill(&s.out)
	}
	return s.active[0].fill(&s.out)
}

// keysOf returns the column of keys.
func (s *Stream) keysOf(r records) []int32 {
	key := r.user
	switch s.traffic.key() {
	case ByTenant:
		key = r.tenant
	case ByGroup:
		key = s.key[:len(r.user)]
		s.people.group.fillKnown(key, r.user)
	case BySession:
		key = s.key[:len(r.user)]
		s.sessions.fill(key, r.user, r.time)
	}
	if r.mask == nil {
		return key
	}
	masked := s.key[:len(key)]
	for i, k := range key {
		masked[i] = k | r.mask[i]
	}
	return masked
}

// fillKnown sets the group of each user, and no key for nobody.
func (g groupOf) fillKnown(column, users []int32) {
	for i, u := range users {
		if u < 0 {
			column[i] = partition.NullKey
			continue
		}
		column[i] = g[u]
	}
}
