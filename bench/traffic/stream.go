package traffic

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file turns a [Traffic] into records. Open does the work that is needed once, and keeps the result in a
// streamPlan. A Stream then generates one batch at a time, so its memory does not grow with the length of the run.

// A Stream generates the records of a [Traffic] in time order, one batch at a time, so its memory does not grow with the
// number of records. Call [Traffic.Open] to get one, and then [Stream.Next] until that returns false. The package comment has
// an example.
//
// A batch refers to keys and tenants by their indexes in [Stream.Keys] and [Stream.Tenants].
//
// A Stream is not safe for concurrent use. [Stream.Again] gives another goroutine its own stream of the same records.
type Stream struct {
	*streamPlan
	slice     int64 // index of the current time slice
	open      bool  // the components have started that time slice
	first     int   // position of the current batch's first record within the time slice
	nextIndex int   // position of the next batch's first record within the time slice

	components []*component // the base traffic, then the hot keys
	active     []*component // components that overlap the current slice
	merge      merger

	out      recordColumns
	key      []int32         // buffer for Batch.Key when keys are not simply user indexes
	sessions *sessionTracker // nil unless keys are sessions

	keyBuilder, entityBuilder *keyBuilder // nil without derivedKey or derivedOrder
	entity                    []int32     // buffer for entityBuilder
}

// A streamPlan is the read-only state that all streams from one call to Open share.
type streamPlan struct {
	traffic       Traffic
	replay        *replay // nil unless the trace is replayed
	seed          uint64
	duration      int64 // ns
	sliceDuration int64 // ns
	slices        int64 // number of time slices; the last one may be shorter

	users      *userSet
	userRates  func() []float64 // see userSet.rates; read-only
	keys       *keytable.Table
	hot        []resolvedHotKey
	nullShare  float64       // share of the base records that have no key
	userFiller filler        // picks the user of each base record; nil in a replay
	sizes      filler        // generates record sizes; nil if they are unknown
	layout     recordColumns // empty template whose non-nil columns are the optional ones to generate
	starts     []int32       // first session key of each user; nil unless keys are sessions

	keyedBy, order           string          // see Traffic.KeyedBy and Traffic.OrderedBy
	derivedKey, derivedOrder *derivedKeys    // nil for a field that the records have as a column
	entityNames              *keytable.Table // nil if order is per key, user or tenant
	values                   filler          // for Traffic.Ordering
}

// Open validates the traffic, and returns a stream of its records. The same seed always gives the same records. The error is a
// [*finding.FieldError].
//
// Open needs time and memory in proportion to the number of users. If the key has a session, a time bucket or a random part,
// Open may also generate all records once, to find out which keys occur.
func (t Traffic) Open(seed uint64) (*Stream, error) {
	if err := t.Validate(); err != nil {
		return nil, err
	}
	t.Rate, t.PeakRate = cmp.Or(t.Rate, t.PeakRate), 0
	s := &streamPlan{traffic: t, replay: t.replay(), seed: seed, duration: int64(t.Length())}
	s.userRates = sync.OnceValue(func() []float64 { return s.users.rates(s) })
	s.keyedBy = t.KeyedBy()
	s.order = t.OrderedBy()
	s.sliceDuration = sliceLength(t.rate())
	s.slices = (s.duration-1)/s.sliceDuration + 1
	// The order matters. A hot key can name a tenant or a group, and it can add a user, who then needs a key.
	for _, step := range []func() error{s.initUsers, s.initGroups, s.findHot, s.buildKeys, s.initEntities} {
		if err := step(); err != nil {
			return nil, trafficError(err)
		}
	}
	s.findHotKeys()
	s.chooseColumns()
	return s.stream(), nil
}

// trafficError wraps the plain errors of the samplers and the key table, so that callers get one type of error.
func trafficError(err error) error {
	if _, ok := err.(*finding.FieldError); ok {
		return err
	}
	return &finding.FieldError{Problem: err.Error(), Err: err}
}

// sliceLength returns the length of a time slice in ns: the largest power of ten that averages at
// most 100,000 records. The rate excludes hot keys, so adding one leaves other records unchanged.
func sliceLength(rate float64) int64 {
	const (
		// A batch ends with its slice, so short slices would give small batches, and each slice visits every component.
		// Any value gives the same distribution, but other records for a seed.
		sliceRecords = 1e5
		maxPower     = 18 // 10^18 is the largest power of ten in an int64.
	)
	power := math.Floor(math.Log10(sliceRecords * second / rate))
	return int64(math.Pow(10, max(0, min(power, maxPower))))
}

// initUsers decides where the users and sizes of the base records come from. A replay reads each user from the trace,
// so it needs no sampler. Other traffic draws users by their recorded counts or by a distribution.
func (s *streamPlan) initUsers() (err error) {
	t := s.traffic
	s.nullShare = t.NullShare
	if t.Sizes != nil {
		s.sizes = t.Sizes.filler()
	} else if t.Keys != nil {
		s.sizes = sizesOfTable(t.Keys)
	}
	dist := t.Users.Distribution
	switch {
	case s.replay != nil:
		s.users, _, err = tableUsers(t.Keys, t.Keys.TenantNames()) // The rows refer to these names.
		return err
	case t.Keys != nil:
		var null float64
		if s.users, null, err = tableUsers(t.Keys, nil); err != nil {
			return err
		}
		// A record keeps its key only if neither NullShare nor the table makes it null, so the shares do not simply add
		// up. Two shares of 50% give 75%.
		s.nullShare += (1 - s.nullShare) * null
	default:
		dist = t.Users.Shape()
		s.users = syntheticUsers(t.Users)
	}
	s.userFiller, err = s.users.newFiller(dist)
	return err
}

// initGroups divides the users into tenants and into groups. The two divisions use different random streams, so a
// user's tenant says nothing about its group.
func (s *streamPlan) initGroups() (err error) {
	t, p := s.traffic, s.users
	if t.Tenants.Count > 0 {
		p.tenants = numbered(tenantPrefix, t.Tenants.Count)
		// The stated tenants replace the recorded ones, so no user has several tenants any more.
		p.shared = nil
		if p.tenant, err = assignTenants(p.base, p.weights, t.Tenants, s.seed); err != nil {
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

// generator returns a random source for values that are drawn once per run.
func (s *streamPlan) generator(stream uint64) splitmix.Source {
	return splitmix.Source(routers.DrawBase(s.seed, stream, 0))
}

// chooseColumns marks the optional columns that this traffic needs. The others stay nil and cost no time.
func (s *streamPlan) chooseColumns() {
	have := []int32{}
	if s.nullShare > 0 {
		s.layout.mask = have
	}
	if s.users.tenants != nil {
		s.layout.tenant = have
	}
	if s.sizes != nil {
		s.layout.bytes = have
	}
	if s.traffic.Producers > 1 {
		s.layout.source = have
	}
}

// stream returns a new stream at the start of the run. All streams of a plan give the same records, so sessions and
// rates can be counted in advance with a second stream.
func (s *streamPlan) stream() *Stream {
	size := cmp.Or(s.traffic.BatchSize, DefaultBatchSize)
	st := &Stream{streamPlan: s, out: newRecords(size, s.layout)}
	st.components = append(st.components, s.baseComponent())
	for i, h := range s.hot {
		st.components = append(st.components, s.hotComponent(i, h))
	}
	// In the other cases, Batch.Key is the column of users or tenants itself, and needs no buffer.
	if s.keyedBy != ByUser && s.keyedBy != ByTenant || s.nullShare > 0 {
		st.key = make([]int32, size)
	}
	if s.starts != nil {
		st.sessions = newSessionTracker(s.traffic.Sessions, s.starts)
	}
	st.keyBuilder = s.derivedKey.builder(s)
	st.entityBuilder = s.derivedOrder.builder(s)
	return st
}

// bareStream returns a stream for a pass that lists the keys. To save time, it has only the columns that a key can depend
// on. The others have their own random streams, so the records stay the same.
func (s *streamPlan) bareStream() *Stream {
	bare := *s
	bare.chooseColumns()
	bare.layout = recordColumns{tenant: bare.layout.tenant}
	return bare.stream()
}

// component returns a component with the fillers of the optional columns. null is the share of its records without a
// key. The caller sets the arrival process and the users.
func (s *streamPlan) component(seed uint64, null float64) *component {
	fillers := [...]filler{nullShare(null), tenantFiller{s.users}, s.sizes, uniformFiller(s.traffic.Producers), s.values}
	return &component{seed: seed, to: s.duration, fillers: fillers}
}

func (s *streamPlan) baseComponent() *component {
	c := s.component(s.seed, s.nullShare)
	if s.replay != nil {
		s.readTrace(c)
	} else {
		c.process = s.traffic.arrivals().base(s.traffic.Rate, s.duration)
		c.userFiller = s.userFiller
	}
	// Only merging needs a buffer. A single component writes directly into the batch.
	if len(s.hot) > 0 {
		c.buffer = newRecords(mergeSize, s.layout)
	}
	return c
}

// readTrace makes c read its records from the trace.
func (s *streamPlan) readTrace(c *component) {
	p := &replayer{replay: s.replay}
	c.process = p
	c.userFiller = traceFiller{p, p.user}
	// The recorded tenants and sizes apply unless the traffic states its own.
	if s.traffic.Tenants.Count == 0 && p.keys.HasTenants() {
		c.fillers[1] = traceFiller{p, func(r *Row) int32 { return r.Tenant }}
	}
	if s.traffic.Sizes == nil && s.sizes != nil {
		c.fillers[2] = traceFiller{p, func(r *Row) int32 { return int32(r.Bytes) }}
	}
	if r := s.traffic.Ordering; r != nil {
		c.fillers[4] = rowFiller{p, r.Rows}
	}
}

// mergeSize is the number of records that each component buffers for merging. It does not affect the records. It is
// smaller than a batch, because [Trends] can have thousands of components.
const mergeSize = 512

// hotComponent returns the component for step i of the hot keys. Its share of null keys is 0, because the stated rate
// is that of the key itself. At equal times, its records follow those of the base traffic, whose order is 0.
func (s *streamPlan) hotComponent(i int, h resolvedHotKey) *component {
	c := s.component(routers.Draw(s.seed, extraStream, 0, i), 0)
	c.process = s.traffic.arrivals().extra(h.Rate, h.From, h.To)
	c.userFiller = h.userFiller
	c.from = h.From
	c.to = h.To
	c.order = i + 1
	c.buffer = newRecords(mergeSize, s.layout)
	return c
}

// Again returns a new, independent stream that starts at the first record and gives the same records as s. It is cheaper than
// [Traffic.Open], because the two streams share their table of keys.
func (s *Stream) Again() *Stream { return s.stream() }

// Duration returns the length of the run in nanoseconds.
func (s *Stream) Duration() int64 { return s.duration }

// Keys returns the table of all keys that can occur, to which the column Key of a batch refers. Generated keys have their
// original names, such as user-0. All record counts in the table are 0; [Stream.Rates] says how busy each key is.
func (s *Stream) Keys() *keytable.Table { return s.keys }

// GeneratedKeys returns a function that reports whether the key with a given index in [Stream.Keys] is a generated key, such as
// user-7 or trend-2, which simulations may rename. That function returns false for the keys that [Traffic.Hot] names. GeneratedKeys
// returns nil if no key may be renamed, as for recorded traffic. The package comment explains the renaming.
func (s *Stream) GeneratedKeys() func(key int) bool {
	t := s.traffic
	if !t.hasGeneratedKeys() {
		return nil
	}
	named := map[int]bool{}
	if t.Keys != nil && s.keyedBy == ByUser {
		for _, key := range t.Origin.named {
			named[key] = true
		}
	}
	for _, h := range s.hot {
		for key := range h.keys {
			// The users of a hot tenant remain generated keys, because the caller has named only their tenant.
			if h.stated && (len(h.keys) == 1 || bytes.Contains(s.keys.Key(int(key)), []byte(h.name))) {
				named[int(key)] = true
			}
		}
	}
	return func(key int) bool { return !named[key] }
}

// IsGeneratedTenant reports whether the tenant with a given index in [Stream.Tenants] has a generated name, such as tenant-2,
// which simulations may replace before they hash it. It is false for recorded tenants, and for those that [Traffic.Hot] names.
func (s *Stream) IsGeneratedTenant(tenant int) bool {
	t := s.traffic
	generated := t.Tenants.Count > 0 || t.Origin != nil && t.Origin.Traffic.Tenants.Count > 0
	return generated && !slices.ContainsFunc(t.Hot, func(h HotKey) bool { return h.Key == s.users.tenants[tenant] })
}

// Tenants returns the names of the tenants, to which the column Tenant of a batch refers. It returns nil if the traffic has no
// tenants. The caller must not modify the result.
func (s *Stream) Tenants() []string { return s.users.tenants }

// Next sets b to the next records, of which there are from 1 to [Traffic.BatchSize], and returns true. After the last record,
// it empties b and returns false. The slices in b belong to the stream, and are valid only until the next call.
func (s *Stream) Next(b *routers.Batch) bool {
	r, ok := s.next()
	if !ok {
		*b = routers.Batch{}
		return false
	}
	*b = routers.Batch{Slice: s.slice, First: s.first, Time: r.time, Tenant: r.tenant, Bytes: r.bytes, Source: r.source}
	b.Key = s.keysOf(r)
	b.Entity = s.entitiesOf(r)
	return true
}

// next returns the next records, and skips time slices that have none. A batch never spans two slices, because
// [routers.Draw] identifies a record by its slice and its position in that slice.
func (s *Stream) next() (recordColumns, bool) {
	for s.slice < s.slices {
		if !s.open {
			s.openSlice()
		}
		s.first = s.nextIndex
		if n := s.fill(); n > 0 {
			s.nextIndex += n
			return s.out.cut(n), true
		}
		s.open = false
		s.slice++
	}
	return recordColumns{}, false
}

// openSlice starts the components that overlap the current time slice. The base traffic always does, so active is never
// empty. Hot keys are left out while they are quiet, so that they cause no merging then.
func (s *Stream) openSlice() {
	start := s.slice * s.sliceDuration
	end := min(start+s.sliceDuration, s.duration)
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
	s.open = true
	s.nextIndex = 0
}

func (s *Stream) fill() int {
	if len(s.active) > 1 {
		return s.merge.fill(&s.out)
	}
	return s.active[0].fill(&s.out)
}

// keysOf returns the key index of each record. The key table lists users, tenants and groups in the order of their own
// indexes, so an index of a user, tenant or group is also that of its key.
func (s *Stream) keysOf(r recordColumns) []int32 {
	key := r.user
	switch s.keyedBy {
	case ByUser:
	case ByTenant:
		key = r.tenant
	case ByGroup:
		key = s.key[:len(r.user)]
		s.users.group.fillKnown(key, r.user)
	case BySession:
		key = s.key[:len(r.user)]
		s.sessions.fill(key, r.user)
	default:
		key = s.key[:len(r.user)]
		s.keyBuilder.fill(key, s, r)
	}
	if r.mask == nil {
		return key
	}
	// The result goes to a buffer of its own. key may be the column of users or tenants, and a record without a key
	// still has a user and a tenant.
	masked := s.key[:len(key)]
	for i, k := range key {
		masked[i] = k | r.mask[i]
	}
	return masked
}

// fillKnown sets each record's group. Records without a user get the null key.
func (g membership) fillKnown(column, users []int32) {
	for i, u := range users {
		if u < 0 {
			column[i] = routers.NullKey
			continue
		}
		column[i] = g[u]
	}
}
