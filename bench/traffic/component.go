package traffic

import (
	"math"
	"math/bits"

	"github.com/keyspread/keyspread/partition/routers"
)

// This file generates the records of a [Stream]. The base traffic and each step of a hot key are separate components
// with their own seeds, and a merger interleaves them. Adding a hot key therefore leaves all other records as they
// were, so a difference between two runs comes from the hot key and not from other random numbers.

// Each use of [routers.Draw] has its own random stream, so that giving the records sizes, for example, does not
// change their times or users. The numbers only have to differ, but changing them changes all results.
const (
	gapStream  = 10 + iota // arrival times
	userStream             // user of a record
	nullStream
	sizeStream
	sourceStream         // producer of a record
	fallbackTenantStream // tenants of added users and of records without a user
	_                    // unused; removing it would change the numbers of the later streams
	extraStream          // seed of each hot key
	tenantStream         // tenants of users
	groupStream          // groups of users
	trendStream          // start times of trends
	suffixStream         // random part of a key
	valueStream          // entity of a recorded key
)

// recordColumns holds consecutive records before users are mapped to keys. Unused columns are nil.
type recordColumns struct {
	time   []int64 // ns since the start of the run
	user   []int32 // routers.NullKey if the record has no user
	mask   []int32 // ORed into the key index: −1 makes the key null, and 0 keeps it
	tenant []int32
	bytes  []int32
	source []int32 // index of the producer
	value  []int32 // index in Traffic.Ordering.Values
}

// tenantAt returns the tenant of record i, or 0 if the traffic has no tenants.
func (r *recordColumns) tenantAt(i int) int32 {
	if r.tenant == nil {
		return 0
	}
	return r.tenant[i]
}

// newRecords allocates n records with the same optional columns as like.
func newRecords(n int, like recordColumns) recordColumns {
	column := func(c []int32) []int32 {
		if c == nil {
			return nil
		}
		return make([]int32, n)
	}
	return recordColumns{make([]int64, n), make([]int32, n), column(like.mask), column(like.tenant),
		column(like.bytes), column(like.source), column(like.value)}
}

// cut returns the first n records.
func (r *recordColumns) cut(n int) recordColumns {
	column := func(c []int32) []int32 {
		if c == nil {
			return nil
		}
		return c[:n]
	}
	return recordColumns{r.time[:n], r.user[:n], column(r.mask), column(r.tenant), column(r.bytes), column(r.source),
		column(r.value)}
}

// take copies records i to j-1 of from into r, starting at index at.
func (r *recordColumns) take(at int, from *recordColumns, i, j int) {
	copy(r.time[at:], from.time[i:j])
	copy(r.user[at:], from.user[i:j])
	if r.mask != nil {
		copy(r.mask[at:], from.mask[i:j])
	}
	if r.tenant != nil {
		copy(r.tenant[at:], from.tenant[i:j])
	}
	if r.bytes != nil {
		copy(r.bytes[at:], from.bytes[i:j])
	}
	if r.source != nil {
		copy(r.source[at:], from.source[i:j])
	}
	if r.value != nil {
		copy(r.value[at:], from.value[i:j])
	}
}

// A filler generates one column of a batch, such as the record sizes. base is the random seed of
// the time slice, and first is the index of the batch's first record in that slice. A value
// depends only on the seed and the record's index and user, so the batch size does not affect it.
type filler interface {
	fill(column, users []int32, base uint64, first int)
}

// A component is an independent source of records: the base traffic or one step of a hot key.
type component struct {
	process    process
	userFiller filler
	fillers    [5]filler // for mask, tenant, bytes, source and value; those of unused columns are never called
	from, to   int64     // period in which records are sent, in ns

	seed  uint64
	order int // breaks ties between records with equal times

	bases  [6]uint64     // random seeds of userFiller and fillers for the current time slice
	first  int           // index of the next record within the time slice
	buffer recordColumns // records [at, n) are waiting to be merged
	at, n  int
}

// fillerStreams holds the random stream of each entry in component.fillers.
var fillerStreams = [...]uint64{nullStream, fallbackTenantStream, sizeStream, sourceStream, valueStream}

// open starts the time slice [start, end), in ns. All seeds follow from the number of the slice, so its records do not
// depend on how many random values the earlier slices used.
func (c *component) open(slice, start, end int64) {
	c.process.open(routers.DrawBase(c.seed, gapStream, slice), start, end)
	c.bases[0] = routers.DrawBase(c.seed, userStream, slice)
	for i, stream := range fillerStreams {
		c.bases[i+1] = routers.DrawBase(c.seed, stream, slice)
	}
	c.first = 0
	c.at = 0
	c.n = 0
}

// fill generates records into r and returns how many. If r is not filled, the time slice has
// ended.
func (c *component) fill(r *recordColumns) int {
	// The times come first, because they determine the number of records. The users come next, because a record's
	// tenant and size can depend on its user.
	n := c.process.times(r.time)
	users := r.user[:n]
	c.userFiller.fill(users, nil, c.bases[0], c.first)
	for i, column := range [...][]int32{r.mask, r.tenant, r.bytes, r.source, r.value} {
		if column != nil {
			c.fillers[i].fill(column[:n], users, c.bases[i+1], c.first)
		}
	}
	c.first += n
	return n
}

// refill generates records if the buffer is empty. It returns false at the end of the time slice.
func (c *component) refill() bool {
	if c.at == c.n {
		c.at = 0
		c.n = c.fill(&c.buffer)
	}
	return c.n > 0
}

// before reports whether the next record of c precedes that of other. Equal times are common with [Constant] arrivals.
// Without a fixed order for them, the result would depend on the layout of the heap.
func (c *component) before(other *component) bool {
	a, b := c.buffer.time[c.at], other.buffer.time[other.at]
	return a < b || a == b && c.order < other.order
}

// A merger interleaves the records of several components in time order.
type merger struct {
	heap []*component // ordered by the time of the next record
}

// open builds the heap for a new time slice from the components that have records in it.
func (m *merger) open(all []*component) {
	m.heap = m.heap[:0]
	for _, c := range all {
		if c.refill() {
			m.heap = append(m.heap, c)
		}
	}
	for i := len(m.heap)/2 - 1; i >= 0; i-- {
		m.down(i)
	}
}

// down moves component i down the binary heap until neither of its children precedes it.
func (m *merger) down(i int) {
	for h := m.heap; ; {
		lowest := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(h); child++ {
			if h[child].before(h[lowest]) {
				lowest = child
			}
		}
		if lowest == i {
			return
		}
		h[i], h[lowest] = h[lowest], h[i]
		i = lowest
	}
}

// fill merges records into r and returns how many, or 0 at the end of the time slice.
func (m *merger) fill(r *recordColumns) int {
	n := 0
	for n < len(r.time) && len(m.heap) > 0 {
		// The base traffic often has many records between two of a hot key. The loop copies the whole run of records
		// that precede all other components, so the heap is repaired once per run and not once per record.
		c := m.heap[0]
		from, end := c.at, min(c.n, c.at+len(r.time)-n)
		to := from + 1
		for before := m.limit(); to < end && c.buffer.time[to] < before; to++ {
		}
		r.take(n, &c.buffer, from, to)
		n += to - from
		c.at = to
		if !c.refill() {
			last := len(m.heap) - 1
			m.heap[0] = m.heap[last]
			m.heap = m.heap[:last]
		}
		m.down(0)
	}
	return n
}

// limit returns the time before which the top component's records precede those of all others.
func (m *merger) limit() int64 {
	if len(m.heap) == 1 {
		return math.MaxInt64
	}
	// In a binary heap, the second component in order is one of the two children of the top.
	runnerUp := m.heap[1]
	if len(m.heap) > 2 && m.heap[2].before(runnerUp) {
		runnerUp = m.heap[2]
	}
	limit := runnerUp.buffer.time[runnerUp.at]
	if m.heap[0].order < runnerUp.order {
		// The top component wins a tie, so its records at exactly that time are included.
		limit++
	}
	return limit
}

// aliasFiller picks a random user for each record, in proportion to the users' weights.
type aliasFiller struct{ *aliasTable }

func (a aliasFiller) fill(column, _ []int32, base uint64, first int) {
	// Generating random values in advance lets the CPU overlap the table lookups. Their number affects only the speed.
	var words [256]uint64
	for len(column) > 0 {
		n := min(len(column), len(words))
		for i := range words[:n] {
			words[i] = routers.DrawAt(base, first+i)
		}
		for i, word := range words[:n] {
			column[i] = int32(a.At(word))
		}
		column = column[n:]
		first += n
	}
}

// uniformFiller(n) gives each record a uniform random value in [0, n).
//
// It takes the high word of the product of 64 random bits and n, which needs no division (Lemire, Fast Random Integer
// Generation in an Interval, ACM TOMACS 29, 2019). Lemire's rejection step is left out, so that each record uses
// exactly one random value. The relative bias is below n/2^64.
type uniformFiller uint64

func (n uniformFiller) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		at, _ := bits.Mul64(routers.DrawAt(base, first+i), uint64(n))
		column[i] = int32(at)
	}
}

// constantFiller assigns every record to one user.
type constantFiller int32

func (u constantFiller) fill(column, _ []int32, _ uint64, _ int) {
	for i := range column {
		column[i] = int32(u)
	}
}

// memberFiller picks each record's user from the members of one tenant or group.
type memberFiller struct {
	aliasFiller
	users []int32
}

func (m memberFiller) fill(column, _ []int32, base uint64, first int) {
	m.aliasFiller.fill(column, nil, base, first)
	for i, at := range column {
		column[i] = m.users[at]
	}
}

// nullFiller(n) gives a record the null key with probability n/2^64.
type nullFiller uint64

func nullShare(share float64) nullFiller {
	if share >= 1 {
		// 2^64 does not fit. The largest value that does leaves a key to one record in 2^64.
		return 1<<64 - 1
	}
	return nullFiller(share * (1 << 64))
}

func (n nullFiller) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		// Negating the borrow gives a mask of 0 or −1 without a branch.
		_, below := bits.Sub64(routers.DrawAt(base, first+i), uint64(n), 0)
		column[i] = -int32(below)
	}
}

// membership maps each user to a tenant or group.
type membership []int32

// fill sets each record's group. A record without a user gets the group of a random user. Such records occur in a
// replay with null keys. They are thus spread over the groups as the users are.
func (g membership) fill(column, users []int32, base uint64, first int) {
	for i, u := range users {
		if u < 0 {
			at, _ := bits.Mul64(routers.DrawAt(base, first+i), uint64(len(g)))
			u = int32(at)
		}
		column[i] = g[u]
	}
}
