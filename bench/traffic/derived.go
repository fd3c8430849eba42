package traffic

import (
	"iter"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file applies a template such as {tenant}:{user%8} to generated records. A key that is one field needs none of
// this, because the index of a user, a tenant or a group is also that of its key.

// derivedKeys lists the keys that a template gives the records of a stream.
//
// Under {tenant}:{random%16}, all users of one tenant have the same 16 keys. Users who get the same keys form an equivalence
// class, or class for short, and the rates of its keys can be calculated from the rates of its users. If a key also depends on
// something else, such as the time or the session, there are no classes, and the records are counted instead.
type derivedKeys struct {
	template *keytemplate.Template
	index    *Counter
	owners   []int32 // by key, its tenant, or -1 if it has several

	class  membership // by user; nil without classes. Without a random part, a class is also the index of its key.
	shared [][]int32  // by class, the keys that divide its rate equally
}

// derive lists the keys of a template. The table of a stream must be complete before its first batch.
func (s *streamPlan) derive(text string) (*derivedKeys, error) {
	d := &derivedKeys{template: template(text)}
	d.reset(s)
	b := d.builder(s)
	bucket := int64(d.template.Bucket())
	oneBucket := bucket == 0 || bucket >= s.duration
	if oneBucket && b.sessions == nil && s.replay == nil && !s.traffic.sharesUsers() {
		if err := b.listByClass(); err != nil || d.omittedKeys() == 0 {
			return d, err
		}
	}
	if err := s.traffic.checkCounted(); err != nil {
		return nil, err
	}
	for st := s.bareStream(); ; {
		r, ok := st.next()
		if !ok {
			return d, nil
		}
		if s.replay == nil && d.index.Len() > MaxDerivedKeys {
			return nil, finding.Invalid("Duration", "use a shorter run", "the run has more than %s distinct keys, which is the limit",
				units.FormatCount(MaxDerivedKeys))
		}
		for i, key := range b.keys(st, r) {
			if _, err := b.add(key, r.tenantAt(i)); err != nil {
				return nil, err
			}
		}
	}
}

// omittedKeys returns the number of keys that listByClass has left out. The listed keys of the same class carry their rates.
func (d *derivedKeys) omittedKeys() (missing int) {
	for _, keys := range d.shared {
		missing += d.template.Draws() - len(keys)
	}
	return missing
}

// A keyBuilder builds the keys of one stream's records.
type keyBuilder struct {
	*derivedKeys
	plan     *streamPlan
	sessions *sessionTracker // nil unless the template has the session

	fields  [][]byte // these three are buffers
	text    []byte
	numbers []int32
}

// builder returns nil if d is nil.
func (d *derivedKeys) builder(s *streamPlan) *keyBuilder {
	if d == nil {
		return nil
	}
	b := &keyBuilder{derivedKeys: d, plan: s, fields: make([][]byte, len(d.template.Fields()))}
	if slices.Contains(d.template.Fields(), BySession) {
		b.sessions = newSessionTracker(s.traffic.Sessions, make([]int32, s.users.len()))
	}
	return b
}

// A sender is what the fields of a record follow from.
type sender struct {
	user, tenant int32 // the user is negative for a recorded null key
	session      int32 // counted for each user
}

// key returns the key of a record, which is valid until the next call. The time is in ns since the start of the run.
func (b *keyBuilder) key(from sender, at int64, draw int) []byte {
	users := b.plan.users
	for i, name := range b.template.Fields() {
		text := slices.Grow(b.fields[i][:0], 1) // An empty name must not be nil.
		switch {
		case name == ByTenant:
			text = append(text, users.tenants[from.tenant]...)
		case from.user < 0:
			text = nil
		case name == ByGroup:
			text = append(text, users.groups[users.group[from.user]]...)
		case name == BySession:
			text = users.appendSession(text, int(from.user), from.session)
		default:
			text = users.appendName(text, int(from.user))
		}
		b.fields[i] = text
	}
	if b.plan.replay != nil {
		at = b.plan.replay.recorded(at)
	}
	b.text = b.template.Append(b.text[:0], keytemplate.Record{Fields: b.fields, Time: time.Unix(0, at), Draw: draw})
	return b.text
}

// appendSession appends the name of a user's session to b.
func (p *userSet) appendSession(b []byte, user int, session int32) []byte {
	return strconv.AppendInt(append(p.appendName(b, user), "/s"...), int64(session), 10)
}

// keys yields the key of each of the records that a stream has just generated.
func (b *keyBuilder) keys(s *Stream, r recordColumns) iter.Seq2[int, []byte] {
	b.numbers = slices.Grow(b.numbers[:0], len(r.user))[:len(r.user)]
	if b.sessions != nil {
		b.sessions.fill(b.numbers, r.user)
	}
	base := routers.DrawBase(s.seed, suffixStream, s.slice)
	draws := uint64(b.template.Draws())
	return func(yield func(int, []byte) bool) {
		for i, user := range r.user {
			draw, _ := bits.Mul64(routers.DrawAt(base, s.first+i), draws) // as in uniformFiller
			if !yield(i, b.key(sender{user, r.tenantAt(i), b.numbers[i]}, r.time[i], int(draw))) {
				return
			}
		}
	}
}

// fill sets the index of each record's key.
func (b *keyBuilder) fill(column []int32, s *Stream, r recordColumns) {
	if b.class != nil && b.template.Draws() == 1 {
		b.class.fillKnown(column, r.user)
		return
	}
	for i, key := range b.keys(s, r) {
		column[i] = int32(b.index.Index(key)) // The null key is not listed, and so gets routers.NullKey.
	}
}

// add lists a key that a tenant has, unless that is the null key, and returns its index.
func (b *keyBuilder) add(key []byte, tenant int32) (int32, error) {
	if key == nil {
		return routers.NullKey, nil
	}
	if i := b.index.Index(key); i >= 0 {
		if b.owners[i] != tenant {
			b.owners[i] = -1
		}
		return int32(i), nil
	}
	var name []byte
	if names := b.plan.users.tenants; names != nil {
		name = []byte(names[tenant])
	}
	b.owners = append(b.owners, tenant)
	i, err := b.index.Put(key, 0, 0, name, keytable.Extra{})
	return int32(i), err
}

// listByClass finds the classes and their keys.
//
// A million users with 16 suffixes would take gigabytes, although most of those keys get no record. So if there are more than
// exactKeys keys, a class with a low rate lists only some of its keys: enough that each has about 1/exactKeys of the traffic,
// as with [HeavyKeys]. The records still get all of the suffixes.
func (b *keyBuilder) listByClass() error {
	s, draws := b.plan, b.template.Draws()
	var first []sender // of each class
	b.class = make(membership, s.users.len())
	for user := range b.class {
		from := sender{user: int32(user), tenant: int32(s.tenantOf(user))}
		class, err := b.add(b.key(from, 0, 0), from.tenant)
		if err != nil {
			return err
		}
		if int(class) == len(first) {
			first = append(first, from)
		}
		b.class[user] = class
	}
	if draws == 1 {
		return nil
	}

	rates := make([]float64, len(first))
	sumByGroup(rates, s.userRates(), b.class)
	for _, h := range s.hot {
		for i, user := range h.users {
			rates[b.class[user]] += h.Rate * h.shares[i]
		}
	}
	total, owners := pairwiseSum(rates), b.owners
	b.reset(s)
	for class, from := range first {
		count := draws
		if len(first)*draws > exactKeys {
			count = min(draws, max(1, int(math.Round(rates[class]/max(total, MinRate)*exactKeys))))
		}
		keys := make([]int32, count)
		for i := range keys {
			key, err := b.add(b.key(from, 0, (class+i)%draws), from.tenant) // The small classes use all suffixes in turn.
			if err != nil {
				return err
			}
			b.owners[key] = min(b.owners[key], owners[class])
			keys[i] = key
		}
		b.shared = append(b.shared, keys)
	}
	return nil
}

// reset empties the list of keys.
func (d *derivedKeys) reset(s *streamPlan) {
	d.index = NewCounter()
	d.owners = nil
	for _, tenant := range s.users.tenants { // The table gets the numbers that the tenants have in the batches.
		d.index.TenantIndex([]byte(tenant))
	}
}

// divide passes the parts of a class's rate to add, key by key.
func (d *derivedKeys) divide(class int32, rate float64, add func(key int32, rate float64)) {
	if d.shared == nil {
		add(class, rate)
		return
	}
	for _, key := range d.shared[class] {
		add(key, rate/float64(len(d.shared[class])))
	}
}

// sum adds the rate of each user to its keys.
func (d *derivedKeys) sum(keys, users []float64) {
	classes := make([]float64, slices.Max(d.class)+1)
	sumByGroup(classes, users, d.class)
	for class, rate := range classes {
		d.divide(int32(class), rate, func(key int32, rate float64) { keys[key] += rate })
	}
}

// represents returns, by key, the number of keys whose rate it has. It returns nil if that is always 1, or d is nil.
func (d *derivedKeys) represents() []float64 {
	if d == nil || d.omittedKeys() == 0 {
		return nil
	}
	counts := make([]float64, d.index.Len())
	for class := range d.shared {
		d.divide(int32(class), float64(d.template.Draws()), func(key int32, n float64) { counts[key] = n })
	}
	return counts
}
