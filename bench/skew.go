package bench

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// This file asks what happens if the largest key or tenant has another share of the same traffic.

var (
	// ErrImpossibleShare means that the largest key or tenant cannot have the requested share, for example because another one
	// would then be larger.
	ErrImpossibleShare = errors.New("the largest key or tenant cannot have this share")
	// ErrCannotScale means that, in this traffic, the share of the largest key or tenant cannot be changed separately from the
	// rest.
	ErrCannotScale = errors.New("the share of the largest key or tenant cannot be changed")
)

// LargestShares returns the share of the traffic that the largest key has, and that of the largest tenant, each from 0 to 1. A
// share is the peak rate of the key or tenant divided by that of the topic, as in [Result.LargestKeys] and
// [Result.LargestTenants]. If the traffic states a [traffic.Population.Top], and nothing adds further records, that value is
// returned exactly.
//
// key is 0 if the client hashes no key, and tenant is 0 if there are fewer than two tenants. The errors are [ErrCannotScale]
// and those of [Run].
func (e *Experiment) LargestShares() (key, tenant float64, err error) {
	defer fault.Recover(&err)
	if err := e.Validate(); err != nil {
		return 0, 0, err
	}
	m, err := newSkewModel(e)
	if err != nil {
		return 0, 0, err
	}
	return m.ownShare(ofKey), m.ownShare(ofTenant), nil
}

// WithLargestKey returns a copy of the experiment in which the largest key has the given share of the traffic, as
// [Experiment.LargestShares] defines it. Use it to see how a strategy copes as the skew grows. The share must be above 0 and
// at most 1. The topic keeps its peak rate, and the key's present share gives an unchanged copy.
//
// If the users are generated with a Top, a Zipf distribution or equal shares, the share becomes their
// [traffic.Population.Top], so the next largest keys change too. In all other traffic, only the largest key is scaled, and it
// keeps the times of its records.
//
// Recorded keys are given weights, which only this package applies. So the Traffic of the copy still has the recorded counts.
// A trace is then no longer replayed, but becomes traffic with the same peak rate.
//
// The errors wrap [ErrImpossibleShare] or [ErrCannotScale], or are those of [Run].
func (e *Experiment) WithLargestKey(share float64) (*Experiment, error) {
	return e.withLargest(ofKey, share)
}

// WithLargestTenant is like [Experiment.WithLargestKey] for the largest tenant. If that tenant has hot keys, their extra
// records are scaled. In recorded traffic, the tenant must have keys that no other tenant uses.
func (e *Experiment) WithLargestTenant(share float64) (*Experiment, error) {
	return e.withLargest(ofTenant, share)
}

// A senderKind is what a share belongs to.
type senderKind string

const (
	ofKey    senderKind = "key"
	ofTenant senderKind = "tenant"
)

// keyWeights multiply the load of each key of a table; see [keyload.Sample.Weighted].
type keyWeights struct {
	table   *keytable.Table
	weights []float64
}

// weights returns those of the traffic's keys, or nil if they count as recorded.
func (e *Experiment) weights() []float64 {
	if e.weighted.table != e.Traffic.Keys { // The caller has replaced the traffic, or it is one window of the weighted one.
		return nil
	}
	return e.weighted.weights
}

func (e *Experiment) withLargest(kind senderKind, share float64) (_ *Experiment, err error) {
	defer fault.Recover(&err)
	if err := e.Validate(); err != nil {
		return nil, err
	}
	if !(0 < share && share <= 1) {
		return nil, fmt.Errorf("%w: %g must be above 0 and at most 1", ErrImpossibleShare, share)
	}
	m, err := newSkewModel(e)
	if err != nil {
		return nil, err
	}
	switch own := m.ownShare(kind); {
	case own == 0:
		return nil, fmt.Errorf("%w: the traffic has no largest %s", ErrCannotScale, kind)
	case scalar.EqualWithinRel(share, own, 1e-9): // The tolerance is for a share that has been through a percentage.
		return new(*e), nil
	}
	description := e.description()
	if p := population(description, kind); p != nil && followsTop(description, p) {
		// A description has one word for the others among both the keys and the tenants.
		*p = traffic.Population{Count: p.Count, Top: share, EqualOthers: description.Users.EqualOthers || description.Tenants.EqualOthers}
		return e.describedAs(description)
	}
	if share == 1 {
		return nil, fmt.Errorf("%w: 100%% leaves no records for the others", ErrImpossibleShare)
	}
	if description != nil && e.Traffic.Keys == nil && description.KeyedBy() == traffic.ByUser {
		if m, err = e.counted(); err != nil {
			return nil, err
		}
	}
	if kind == ofKey && m.stream == nil && m.load.Whole && !e.Traffic.Replays() && !m.load.HashesNull() {
		return m.solveByCounting(share)
	}
	return m.solve(kind, share)
}

// description returns a copy of the traffic if that has only synthetic users and tenants, and otherwise nil.
func (e *Experiment) description() *traffic.Traffic {
	t := e.Traffic
	switch {
	case len(t.Hot) > 0 || t.Trends != traffic.Trends{} || t.NullShare > 0 || e.weights() != nil:
		return nil
	case t.Keys == nil:
		return new(*t)
	case t.AsRecorded() && t.Origin != nil && t.Origin.IsPlain() && t.Origin.Traffic.KeyedBy() == traffic.ByUser:
		return new(t.Origin.Traffic)
	}
	return nil
}

// population returns the one whose largest member is the largest key or tenant. It returns nil if there is none, or no traffic.
func population(t *traffic.Traffic, kind senderKind) *traffic.Population {
	switch {
	case t == nil || t.Keys != nil:
		return nil
	case kind == ofTenant || t.KeyedBy() == traffic.ByTenant:
		return &t.Tenants
	case t.KeyedBy() == traffic.ByUser:
		return &t.Users
	}
	return nil
}

// followsTop reports whether a Top gives one of the populations the kind of shape that it has. The distribution of tenants only divides the
// users, so no other way would scale the largest tenant.
func followsTop(t *traffic.Traffic, p *traffic.Population) bool {
	switch p.Distribution.(type) {
	case nil, traffic.Zipf, traffic.Uniform:
		return true
	}
	return p == &t.Tenants
}

// describedAs returns the experiment for other populations.
func (e Experiment) describedAs(d *traffic.Traffic) (_ *Experiment, err error) {
	t := *e.Traffic
	e.Traffic = &t
	if t.Keys == nil {
		t.Users, t.Tenants = d.Users, d.Tenants
		if err := e.opens(); err != nil {
			return nil, impossibleShare(err)
		}
		return &e, nil
	}
	// The table stands for more keys than a stream could list, so it is drawn again.
	records, _ := t.Keys.Total()
	space := traffic.KeySpace{
		Distribution: d.Users.Distribution, KeyCount: d.Users.Count, TopKey: d.Users.Top, EqualOthers: d.Users.EqualOthers,
		Tenants: d.Tenants, Records: records,
	}
	drawn, err := space.Traffic(t.Origin.Seed, traffic.HeavyKeys)
	if err != nil {
		return nil, impossibleShare(err)
	}
	t.Origin = drawn.Origin
	t.Keys, err = drawn.Keys.Encode(e.Topic.Encoding)
	return &e, err
}

// opens returns an error unless the traffic is valid, and its keys can be divided among its tenants.
func (e *Experiment) opens() error {
	if e.Traffic.Tenants.Top == 0 { // This saves listing the keys.
		return e.Traffic.Validate()
	}
	_, err := e.Traffic.Open(e.Seed)
	return err
}

// impossibleShare marks the error for a changed share, which may be nil.
func impossibleShare(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrImpossibleShare, err)
}

// counted returns the model of synthetic users as a table, whose keys can be weighted.
func (e Experiment) counted() (*skewModel, error) {
	t := *e.Traffic
	table, err := (&traffic.Traffic{Users: t.Users, Tenants: t.Tenants}).Counted(e.Topic, 0, traffic.HeavyKeys)
	if err != nil {
		return nil, err
	}
	t.Users, t.Tenants = traffic.Population{}, traffic.Population{}
	t.Keys, t.Origin = table.Keys, table.Origin
	e.Traffic = &t
	return newSkewModel(&e)
}

// A skewModel has the rates of an experiment's keys and tenants.
type skewModel struct {
	given   *Experiment // without defaults
	load    *keyload.Traffic
	tenants func() *keyload.Tenants // returns nil without tenants
	stream  *sharedStream           // nil if the load is that of a recording
}

func newSkewModel(given *Experiment) (*skewModel, error) {
	e := given.withDefaults()
	if load := e.recorded(); load != nil {
		return &skewModel{given: given, load: load, tenants: sync.OnceValue(load.Tenants)}, nil
	} else if e.inWindows() {
		return nil, fmt.Errorf("%w: other fields of the traffic change its recorded keys", ErrCannotScale)
	}
	stream, err := openStream(e, e.Seed, e.maxPartitions())
	if err != nil {
		return nil, err
	}
	return &skewModel{given: given, load: stream.load(e, nil), stream: stream, tenants: func() *keyload.Tenants {
		if stream.tenants == nil {
			return nil
		}
		return stream.tenantsOf(e)
	}}, nil
}

// largest returns the index of the largest key or tenant, and its peak. That is 0 if there is none.
func (m *skewModel) largest(kind senderKind) (index int, peak float64) {
	if kind == ofKey {
		return m.load.Largest()
	}
	return m.tenants().Largest()
}

func (m *skewModel) sender(kind senderKind, index int) keyload.Sender {
	if kind == ofKey {
		return m.load.KeySender(index)
	}
	return m.tenants().Sender(index)
}

// ownShare returns a result of [Experiment.LargestShares].
func (m *skewModel) ownShare(kind senderKind) float64 {
	_, peak := m.largest(kind)
	if p := population(m.given.description(), kind); p != nil && p.Top > 0 && peak > 0 {
		return p.Top
	}
	return min(1, peak/m.load.PeakRate())
}

// solve scales the largest key or tenant until it has a share. The topic can then have its peak at another time, which calls
// for another factor.
func (m *skewModel) solve(kind senderKind, share float64) (*Experiment, error) {
	const (
		tolerance = 5e-4 // of the share, which a chart shows with three digits
		rounds    = 12   // Most traffic needs one or two. A hot key that is also an ordinary user needs more.
	)
	index, _ := m.largest(kind)
	peak := m.load.PeakRate()
	for range rounds {
		sender := m.sender(kind, index)
		factor, before := m.load.FactorFor(sender, share), sender.Peak/m.load.PeakRate()
		if factor == 0 {
			return nil, errAlone(kind)
		}
		scaled, err := m.scaled(kind, index, factor)
		if err != nil {
			return nil, err
		}
		if m, err = newSkewModel(scaled); err != nil {
			return nil, err
		}
		if m.stream != nil { // This changes no share. A recording has its peak rate anyway.
			scaleRates(scaled.Traffic, peak/m.load.PeakRate())
		}
		own := m.sender(kind, index).Peak
		if after := own / m.load.PeakRate(); !scalar.EqualWithinRel(after, share, tolerance) {
			if (after > before) != (factor > 1) { // The rate that was scaled is not that of this sender.
				break
			}
			continue
		}
		if _, largest := m.largest(kind); largest > own*(1+tolerance) {
			return nil, errOvertaken(kind)
		}
		if err := scaled.Validate(); err != nil {
			return nil, impossibleShare(err)
		}
		return scaled, nil
	}
	return nil, fmt.Errorf("%w: no single rate of the traffic decides the share of that %s", ErrCannotScale, kind)
}

// solveByCounting is like solve for a key of a whole trace. It takes one pass over the rows, where each model takes ten.
func (m *skewModel) solveByCounting(share float64) (*Experiment, error) {
	keys := m.load.LargestKeys(2)
	factor := m.load.CountedFactorFor(m.sender(ofKey, keys[0].Key), share)
	switch {
	case factor == 0:
		return nil, errAlone(ofKey)
	case len(keys) > 1 && keys[1].Peak > factor*keys[0].Peak:
		return nil, errOvertaken(ofKey)
	}
	return m.scaled(ofKey, keys[0].Key, factor)
}

func errAlone(kind senderKind) error {
	return fmt.Errorf("%w: the traffic has only one %s", ErrImpossibleShare, kind)
}

func errOvertaken(kind senderKind) error {
	return fmt.Errorf("%w: another %s would be larger", ErrImpossibleShare, kind)
}

// scaled returns the experiment in which a key or a tenant sends so many times as much, relative to the others.
func (m *skewModel) scaled(kind senderKind, index int, factor float64) (*Experiment, error) {
	e, t := *m.given, *m.given.Traffic
	e.Traffic = &t
	if m.stream == nil {
		return &e, m.weigh(&e, kind, index, factor)
	}
	if t.Replays() {
		return nil, fmt.Errorf("%w: other fields of the traffic change its replay", ErrCannotScale)
	}
	if kind == ofKey && (t.UsesSessions() || t.Bucket() > 0) {
		return nil, fmt.Errorf("%w: each key lasts only for a session or a time bucket", ErrCannotScale)
	}
	names := m.namesOf(kind, index)
	isHot := func(h traffic.HotKey) bool {
		return slices.ContainsFunc(names, partition.KeyName(h.Key).Equal) || slices.ContainsFunc(names, partition.TenantName(h.Key).Equal)
	}
	switch {
	case slices.ContainsFunc(t.Hot, isHot):
		t.Hot = slices.Clone(t.Hot)
		for i := range t.Hot {
			if isHot(t.Hot[i]) {
				t.Hot[i].Rate *= factor
			}
		}
	case t.Trends != traffic.Trends{} && m.hasSteps(kind, index): // All trends have one rate.
		t.Trends.Rate *= factor
	default:
		if err := m.scaleTop(&t, kind, factor); err != nil {
			return nil, err
		}
	}
	return &e, impossibleShare(e.opens())
}

// hasSteps reports whether a key, or any key of a tenant, is among the hot keys and the trends of a stream.
func (m *skewModel) hasSteps(kind senderKind, index int) bool {
	return slices.ContainsFunc(m.stream.rates.Windows, func(w hotkeys.Window) bool {
		if kind == ofKey {
			return int(w.Key) == index
		}
		tenant, owned := m.stream.TenantOf(int(w.Key))
		return owned && int(tenant) == index
	})
}

// namesOf returns the names under which a key or a tenant of a stream can be hot. A tenant also has those of its hot keys.
func (m *skewModel) namesOf(kind senderKind, index int) (names []partition.Name) {
	s := m.stream
	if kind == ofKey {
		if index != m.load.Null {
			names = append(names, s.keys.Name(index, s.encoding))
		}
		return names
	}
	for _, w := range s.rates.Windows {
		if tenant, owned := s.TenantOf(int(w.Key)); owned && int(tenant) == index {
			names = append(names, s.keys.Name(int(w.Key), s.encoding))
		}
	}
	return append(names, partition.TenantName(s.tenants.Names[index]))
}

// scaleTop lets the largest user or tenant of synthetic traffic send so many times as much. The others keep their total.
func (m *skewModel) scaleTop(t *traffic.Traffic, kind senderKind, factor float64) error {
	p := cmp.Or(population(t, kind), &t.Users) // A key such as {tenant}:{user} is as large as its user.
	if t.Keys != nil || !followsTop(t, p) {
		return fmt.Errorf("%w: the largest %s is neither a hot key nor the top of a population", ErrCannotScale, kind)
	}
	top := p.Top
	if top == 0 && p == &t.Tenants {
		top = floats.Max(m.stream.tenants.Rates) / floats.Sum(m.stream.tenants.Rates)
	} else if top == 0 {
		weights, err := traffic.KeySpace{Distribution: p.Shape(), KeyCount: p.Count}.Weights()
		if err != nil {
			return err
		}
		top = weights[0]
	}
	growth := 1 - top + factor*top
	p.Distribution, p.Top = nil, factor*top/growth
	rate := t.Rate
	scaleRates(t, 1/growth) // A higher base rate would give the same shares, but could take very long to count.
	t.Rate = rate
	return nil
}

// scaleRates multiplies all rates of traffic that is not replayed.
func scaleRates(t *traffic.Traffic, factor float64) {
	t.Rate *= factor
	t.PeakRate *= factor
	t.Trends.Rate *= factor
	t.Hot = slices.Clone(t.Hot)
	for i := range t.Hot {
		t.Hot[i].Rate *= factor
	}
}

// weigh multiplies the weights of a recorded key, or of a tenant's keys. The experiment must have a copy of its traffic.
func (m *skewModel) weigh(e *Experiment, kind senderKind, index int, factor float64) error {
	keys, t := []int{index}, e.Traffic
	if kind == ofTenant {
		var separate bool
		if keys, separate = m.tenants().KeysOf(index); !separate {
			return fmt.Errorf("%w: the largest tenant shares its keys with other tenants", ErrCannotScale)
		}
	}
	if err := m.stopReplay(e); err != nil {
		return err
	}
	weights := slices.Clone(e.weights())
	if weights == nil {
		weights = slices.Repeat([]float64{1}, t.Keys.Len())
	}
	for _, key := range keys {
		weights[key] *= factor
	}
	e.weighted = keyWeights{t.Keys, weights}
	if t.Ordering != nil {
		t.Ordering = weighPairs(*t.Ordering, t.Keys, weights, keys, factor)
	}
	return nil
}

// stopReplay gives a recording the peak rate that it has, so that its keys can be weighted. The experiment must have a copy of
// its traffic.
func (m *skewModel) stopReplay(e *Experiment) error {
	t := e.Traffic
	if t.Replays() {
		if len(e.Changes)+len(e.Group.Stops)+len(e.Group.Speeds) > 0 {
			return fmt.Errorf("%w: the group or the topic changes during a replay", ErrCannotScale)
		}
		t.Speed, t.Duration = 0, m.load.ComparedTime(e.Topic.Partitions, e.threadRate(), 0)
		e.Peak, e.Warmup = time.Duration(m.load.Width), t.Duration/keyload.WarmupOneIn
	}
	if t.PeakRate == 0 && m.load.Timed() { // The mean rate would give another peak.
		t.Rate, t.PeakRate = 0, asStated(m.load.PeakRate())/m.load.RecordSize
	}
	return nil
}

// weighPairs returns a relation in which the weights of some ascending keys have just been multiplied by a factor.
func weighPairs(r traffic.Relation, table *keytable.Table, weights []float64, keys []int, factor float64) *traffic.Relation {
	var all, added float64
	for key, weight := range weights {
		all += weight * float64(table.Records(key))
	}
	for _, key := range keys {
		added += (1 - 1/factor) * weights[key] * float64(table.Records(key))
	}
	r.Pairs = slices.Clone(r.Pairs)
	for i, p := range r.Pairs {
		r.Pairs[i].Share *= 1 - added/all
		if _, scaled := slices.BinarySearch(keys, int(p.Key)); scaled {
			r.Pairs[i].Share *= factor
		}
	}
	return &r
}
