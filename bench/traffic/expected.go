package traffic

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// This file lets a calculation read traffic that was described for a simulation. The packages placement and plan read a
// key table and a timeline, as they get them from a recording, so synthetic traffic is converted to the same form.
// Without that, they would overlook its hot keys and bursts.

// An Origin is the synthetic traffic from which keys were drawn.
type Origin struct {
	Traffic Traffic // has no Rate and no Duration if it stands for a [KeySpace]
	Seed    uint64  // with which the keys were drawn

	named    []int // the positions of Traffic.Hot in the table of keys
	realKeys bool  // the keys contain no name, as under {user%8}
}

// InventsKeys reports whether the generator has named the keys, as user-0, user-1 and so on. Real keys have other names,
// and so other partitions. The result is false for a nil Origin, and if the traffic was made from recorded keys.
func (o *Origin) InventsKeys() bool { return o != nil && o.Traffic.Keys == nil && !o.realKeys }

// Invents is like [Origin.InventsKeys] for the key at one position of the table. The keys of Traffic.Hot are real.
func (o *Origin) Invents(key int) bool { return o.InventsKeys() && !slices.Contains(o.named, key) }

// IsPlain reports whether the traffic has only synthetic users and their tenants, with shares that never change. A
// distribution then describes the traffic completely, and a caller can name it instead of listing the keys.
func (o *Origin) IsPlain() bool {
	t := o.Traffic
	// Tenants, and keys of users and tenants, count as plain. So they are removed from the copy before the check.
	if !t.UsesSessions() && !uses(t.Key, ByGroup) {
		t.Key = ByUser
	}
	t.Tenants = Population{}
	return t.Keys == nil && !t.shaped()
}

// A Detail says how many of the synthetic keys a table lists.
type Detail int

const (
	// EveryKey lists each key that has records. It takes about 50 bytes per key.
	EveryKey Detail = iota
	// HeavyKeys is the same up to a million keys. Beyond that, one light key stands for several of its tenant, as in
	// [keytable.Sampling], so that simulations need no more time or memory for 100 million keys than for one million.
	// The standard deviation of a partition's load grows by at most 5%, or by that of a million equal keys.
	HeavyKeys
)

// Expected converts traffic for a simulation, with its hot keys, bursts and tenants, to what the calculations of the
// packages placement and plan read. The errors are those of [Traffic.Open].
//
// The Keys of the result have the expected shares of the whole run, and its PeakRate is that of the busiest period of the
// length peak. If the shares change, it has a Timeline in the same proportions. A peak of 0 means one bucket of that
// timeline, which is a second for a run of up to half an hour, and a minute for a day.
//
// A replay has records of its own, so its result is a Trace with the times of the replay, and has no rate.
func (t Traffic) Expected(seed uint64, peak time.Duration, detail Detail) (*Traffic, error) {
	stream, err := t.Open(seed)
	if err != nil {
		return nil, err
	}
	if t.Replays() {
		return stream.record()
	}
	origin := &Origin{Traffic: t, Seed: seed, realKeys: !t.inventsKeys()}
	// Sessions follow each other on all partitions alike, so a timeline would add only the noise of its seconds.
	if stream.needsCounting() && (t.Bucket() > 0 || !uses(t.Key, BySession)) {
		return stream.tally(origin, peak)
	}
	rates := stream.Rates()
	steps := rates.steps()
	result := &Traffic{Keys: t.Keys, Observed: t.Observed, PeakRate: steps.peak(peak), KeyBucket: t.Bucket(), Findings: t.Findings}
	if t.Keys != nil && !t.shaped() { // The recorded keys also have their own sizes and tenants.
		return result, nil
	}

	keys := weightedKeys{
		weights: rates.Mean(), unkeyed: rates.Unkeyed, recordBytes: t.MeanSize(), tenants: stream.keys.TenantNames(),
		name:  func(b []byte, i int) []byte { return append(b, stream.keys.Key(i)...) },
		index: map[int32]int{}, represents: stream.derivedKey.represents(),
	}
	if keys.tenants != nil {
		keys.tenant = make(membership, len(keys.weights))
		for key := range keys.tenant {
			keys.tenant[key] = stream.firstTenant(key)
		}
	}
	for _, w := range rates.Windows {
		// The timeline must name a hot key, so the key must not be merged, even if its mean rate is low.
		keys.index[w.Key] = -1
	}
	result.Observed = nil // It describes the recorded counts.
	result.Origin = origin
	// The table stands for shares, so it has DefaultRecords whatever the length of the run.
	if result.Keys, err = keys.table(DefaultRecords, seed, detail); err != nil {
		return nil, trafficError(err)
	}
	invented := stream.Invented()
	for _, key := range slices.Sorted(maps.Keys(keys.index)) {
		if invented == nil || !invented(int(key)) {
			result.Origin.named = append(result.Origin.named, keys.index[key])
		}
	}
	if rates.sharesChange() {
		result.Timeline, err = steps.timeline(result.Keys, keys.index)
	}
	return result, err
}

// Counted returns any traffic in the form that the packages placement and plan read, with Keys in the topic's encoding.
// They call it themselves. Recorded traffic that no other field changes is returned as it is.
//
// Other traffic is converted by [Traffic.Expected] with the seed 0, so that its users have the same tenants as in an
// experiment with the default seed. Traffic whose shares do not depend on the time needs no Rate and no Duration.
// Nil or invalid traffic yields a [*finding.FieldError].
func (t *Traffic) Counted(topic partition.Topic, peak time.Duration, detail Detail) (*Traffic, error) {
	if t == nil {
		return nil, finding.Invalid("", "", "is missing")
	}
	if t.Keys != nil && !t.shaped() && t.steady() {
		return t, nil
	}
	counted, err := t.count(peak, detail)
	if err != nil {
		return nil, err
	}
	if counted.Observed == nil { // The doubts that follow from the observed partitions must outlive them.
		counted.Findings = finding.Merge(t.FindingsOn(topic), counted.Findings)
	}
	if t.Keys == nil && topic.Encoding != partition.Raw {
		if counted.Keys, err = counted.Keys.Encode(topic.Encoding); err != nil {
			return nil, fmt.Errorf("key encoding %s: %w", topic.Encoding, err)
		}
	}
	return counted, nil
}

// steady reports whether the base records have the rate that Rate or the trace states.
func (t Traffic) steady() bool { return cmp.Or(t.Speed, 1) == 1 && t.arrivals() == Arrivals(Poisson{}) }

// count is like Expected, but needs a rate and a duration only if they affect the shares.
func (t Traffic) count(peak time.Duration, detail Detail) (counted *Traffic, err error) {
	if err := t.checkUsers(); err != nil {
		return nil, err
	}
	rate := cmp.Or(t.Rate, t.PeakRate)
	switch {
	case t.Replays() || !t.steady() || len(t.Hot) > 0 || t.Trends != Trends{} || t.UsesSessions() || template(t.Key).Bucket() > 0:
		return t.Expected(0, peak, detail)
	case t.shaped():
		t.Rate, t.PeakRate = cmp.Or(rate, 1), 0
		t.Duration = cmp.Or(t.Duration, time.Second)
		counted, err = t.Expected(0, peak, detail)
	default: // Users alone need no stream, which would hold every name.
		const seed = 1 // It decides only the noise of the counts, which is then that of the command's descriptions.
		space := KeySpace{Distribution: t.Users.Shape(), KeyCount: t.Users.Count, Records: DefaultRecords}
		if counted, err = space.Traffic(seed, detail); err == nil {
			counted.Origin.Traffic.Users = t.Users // The shape alone would not show that the other users are equal.
		}
	}
	if err != nil {
		return nil, err
	}
	counted.PeakRate = rate
	return counted, nil
}

// firstTenant returns the tenant of a key in the stream's table. A key can have several tenants, but a generated table
// gives each key only one.
func (s *Stream) firstTenant(key int) int32 {
	if tenant, ok := s.TenantOf(key); ok {
		return tenant
	}
	return int32(slices.Index(s.users.tenants, s.keys.Tenant(key)))
}

// record returns the records of a replay as a trace. It runs the stream, so that the result includes the hot keys, the
// speed and whatever else changes the records.
func (s *Stream) record() (*Traffic, error) {
	t, err := FromRecords(s.records(time.Unix(0, s.traffic.Trace[0].Time)))
	if err == nil {
		t.Findings = finding.Merge(s.traffic.Findings, t.Findings)
		t.KeyBucket = s.traffic.Bucket()
	}
	return t, err
}

// records yields the remaining records of a run that starts at the given time.
func (s *Stream) records(start time.Time) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for b := new(routers.Batch); s.Next(b); {
			for i, key := range b.Key {
				r := Record{Time: start.Add(time.Duration(b.Time[i]))}
				if key != routers.NullKey {
					r.Key = s.keys.Key(int(key))
				}
				if b.Tenant != nil {
					r.Tenant = s.users.tenants[b.Tenant[i]]
				}
				if b.Bytes != nil {
					r.Bytes = int64(b.Bytes[i])
				}
				if !yield(r) {
					return
				}
			}
		}
	}
}

// tally is [Traffic.Expected] for keys whose rates no formula gives. It counts their records, as a scan would. The timeline
// keeps a key that exists for one minute from being averaged over the whole run.
func (s *Stream) tally(origin *Origin, peak time.Duration) (*Traffic, error) {
	t := s.traffic
	total := &Rates{Base: []float64{t.Rate}, Duration: s.duration} // The peak does not depend on the keys.
	total.arrivals, _ = t.arrivals().(varying)
	for _, h := range s.hot {
		total.Windows = append(total.Windows, hotkeys.Window{From: h.From, To: h.To, Rate: h.Rate})
	}
	counter, timeline := NewCounter(), new(Timeline)
	for r := range s.records(time.Unix(0, 0)) {
		key, err := counter.Put(r.Key, 1, r.Bytes, []byte(r.Tenant), keytable.Extra{})
		if err == nil {
			err = timeline.AddKey(r.Time.Unix(), key, 1, r.Bytes)
		}
		if err != nil {
			return nil, trafficError(err)
		}
	}
	return &Traffic{
		Keys: counter.Table(), Timeline: timeline, PeakRate: total.steps().peak(peak), Origin: origin, KeyBucket: t.Bucket(),
		Findings: t.Findings,
	}, nil
}

// sharesChange reports whether any key's share of the traffic depends on the time.
func (r *Rates) sharesChange() bool {
	return slices.ContainsFunc(r.Windows, func(w hotkeys.Window) bool {
		// Hot keys do not follow bursts or daily cycles. Even a hot key that lasts the whole run therefore has a
		// changing share if the base rate varies.
		return r.arrivals != nil || w.From > 0 || w.To < r.Duration
	})
}

// rateSteps holds the mean rates of a run in the buckets of a [Timeline], in records/s.
type rateSteps struct {
	width int64               // of a bucket, in seconds
	total []float64           // by bucket
	keys  map[int32][]float64 // for each key that has a [hotkeys.Window], by bucket
}

// steps averages the rates over the buckets that a [Timeline] of this length would have, so that described and recorded
// traffic have the same resolution.
func (r *Rates) steps() rateSteps {
	seconds := (r.Duration-1)/int64(time.Second) + 1
	s := rateSteps{keys: map[int32][]float64{}}
	s.width = widths[slices.IndexFunc(widths, func(w int64) bool { return seconds <= w*maxBuckets })]
	s.total = make([]float64, (seconds-1)/s.width+1)
	for _, w := range r.Windows {
		if s.keys[w.Key] == nil {
			s.keys[w.Key] = make([]float64, len(s.total))
		}
	}
	base := pairwiseSum(r.Base) + r.Unkeyed
	width := s.width * int64(time.Second)
	for i := range s.total {
		from := int64(i) * width
		to := min(from+width, r.Duration)
		// level is the base rate in this bucket as a multiple of its mean. It does not apply to the windows of hot
		// keys.
		level := r.Level(from, to)
		s.total[i] = base * level
		for key, rates := range s.keys {
			rates[i] = r.Base[key] * level
		}
		for _, w := range r.Windows {
			overlap := max(0, min(to, w.To)-max(from, w.From))
			extra := w.Rate * float64(overlap) / float64(to-from)
			s.total[i] += extra
			s.keys[w.Key][i] += extra
		}
	}
	return s
}

// peak returns the highest mean rate of a period, which it rounds up to whole buckets.
func (s rateSteps) peak(period time.Duration) (highest float64) {
	buckets := int(math.Ceil(period.Seconds() / float64(s.width)))
	buckets = min(max(1, buckets), len(s.total))
	// The period slides one bucket at a time. Fixed periods could cut a burst in two and report half of its rate.
	for end := buckets; end <= len(s.total); end++ {
		highest = max(highest, pairwiseSum(s.total[end-buckets:end])/float64(buckets))
	}
	// The sum of a million rates is not exactly the stated one. Nine significant digits remove that error, and keep
	// every whole rate up to MaxRate.
	const rateDigits = 9
	return units.Round(highest, rateDigits)
}

// timeline scales the rates to the totals of a table. The index gives the position of each key in that table.
func (s rateSteps) timeline(keys *keytable.Table, index map[int32]int) (*Timeline, error) {
	records, bytes := keys.Total()
	// The counts are rounded down, because the buckets must not hold more than the table; see [Timeline.Validate].
	scale := 1 / pairwiseSum(s.total)
	counts := func(rate float64) (int64, int64) {
		return int64(rate * scale * float64(records)), int64(rate * scale * float64(bytes))
	}
	t := &Timeline{Width: s.width}
	for i, rate := range s.total {
		records, bytes := counts(rate)
		if err := t.Add(int64(i)*s.width, records, bytes); err != nil {
			return nil, err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.keys)) { // The order decides which keys a full bucket keeps.
		for i, rate := range s.keys[key] {
			if records, bytes := counts(rate); records > 0 && index[key] >= 0 {
				t.AddHotKey(BucketKey{Bucket: i, Key: index[key], Records: records, Bytes: bytes})
			}
		}
	}
	return t, nil
}

// weightedKeys are synthetic keys that have no counts yet.
type weightedKeys struct {
	weights     []float64                    // by key, in any scale
	unkeyed     float64                      // weight of the null key
	name        func(b []byte, i int) []byte // appends the name of key i
	tenant      membership                   // nil without tenants
	tenants     []string
	recordBytes float64   // 0 without sizes
	represents  []float64 // by key, the number of equal keys whose weight it has; nil means 1

	// index has an entry for each key that must not be merged. The method table sets it to the key's position in the
	// table, unless the key has no records.
	index map[int32]int
}

// exactKeys is the most keys that [HeavyKeys] lists in full. A plan for so many takes a few seconds and 400 MB. A
// higher limit would be exact for more inputs, at a cost in time and memory.
const exactKeys = 1_000_000

// A standIn is a key in a table, with the light keys that were merged into it.
type standIn struct {
	key    int32
	weight float64
}

// standIns merges light keys of the same tenant, as [HeavyKeys] describes.
//
// The variance of a partition's load is proportional to the sum of the squared shares. If no stand-in has more than the
// share s, they add at most s to that sum. So s can be a tenth of the true sum, which makes the deviation 5% larger.
func (k weightedKeys) standIns() (list []standIn) {
	var squares float64
	for _, w := range k.weights {
		squares += w * w
	}
	total := pairwiseSum(k.weights)
	const (
		// The stand-ins may add one part in varianceParts to the variance. Fewer parts would give a smaller table that
		// looks more uneven than the real keys are.
		varianceParts = 10
		// One huge key dominates the sum of squares, and would allow large stand-ins. A plan that isolates that key
		// must still see the others as even, so no stand-in has more than 1/minStandIns of the load.
		minStandIns = exactKeys / 10
		// Equal keys can add up to exactly the limit. Floating-point error must not decide whether the last one fits.
		rounding = 1e-9
	)
	// limit is the highest weight of a stand-in. Equal keys have a tiny sum of squares, which would allow no merging at
	// all, so the limit is at least the weight of one among exactKeys equal keys.
	limit := max(squares/total/varianceParts, total/exactKeys)
	limit = min(limit, total/minStandIns)

	open := slices.Repeat([]int{-1}, max(1, len(k.tenants))) // by tenant, the stand-in that takes further keys
	for key, w := range k.weights {
		last := &open[k.tenantOf(key)]
		_, alone := k.index[int32(key)]
		if !alone && *last >= 0 && list[*last].weight+w <= limit*(1+rounding) {
			list[*last].weight += w
			continue
		}
		if !alone {
			*last = len(list)
		}
		list = append(list, standIn{int32(key), w})
	}
	return list
}

func (k weightedKeys) tenantOf(key int) int {
	if k.tenant == nil {
		return 0
	}
	return int(k.tenant[key])
}

// table draws the counts of so many records. It omits the keys that get none.
func (k weightedKeys) table(records int64, seed uint64, detail Detail) (*keytable.Table, error) {
	weights := k.weights
	keyOf := func(i int) int { return i }
	var sampling *keytable.Sampling
	if detail == HeavyKeys && len(weights) > exactKeys {
		list := k.standIns()
		weights = make([]float64, len(list))
		for i, s := range list {
			weights[i] = s.weight
		}
		keyOf = func(i int) int { return int(list[i].key) }
		sampling = &keytable.Sampling{Keys: len(k.weights), Extra: make([]keytable.Extra, 0, len(list)+1)}
	}
	own := func(key int) float64 { return k.weights[key] }
	if k.represents != nil {
		own = func(key int) float64 { return k.weights[key] / max(1, k.represents[key]) }
		sampling = &keytable.Sampling{Keys: int(math.Round(pairwiseSum(k.represents)))}
	}
	keyed := len(weights)
	// The null key is drawn as one more key. Clip makes append copy, so that the caller's array stays as it is.
	if k.unkeyed > 0 {
		weights = append(slices.Clip(weights), k.unkeyed)
	}
	counts, err := multinomial(weights, records, seed, keyCountStream)
	if err != nil {
		return nil, err
	}

	table := new(keytable.Table)
	table.SetTenants(k.tenants)
	size := func(records int64) int64 { return int64(math.Round(float64(records) * k.recordBytes)) }
	name := []byte{}
	for i, n := range counts {
		if n == 0 {
			continue
		}
		var tenant int
		var extra int64
		if i == keyed {
			name = nil
		} else {
			key := keyOf(i)
			name = k.name(name[:0], key)
			tenant = k.tenantOf(key)
			// The load of the merged keys is marked as extra, so that it does not make a stand-in look like a hot key.
			extra = int64(float64(n) * (1 - own(key)/weights[i]))
			if _, wanted := k.index[int32(key)]; wanted {
				k.index[int32(key)] = table.Len()
			}
		}
		if _, err := table.Add(name, n, size(n), tenant); err != nil {
			return nil, err
		}
		if sampling != nil {
			sampling.Extra = append(sampling.Extra, keytable.Extra{Records: extra, Bytes: size(extra)})
		}
	}
	table.MarkSampled(sampling)
	return table, nil
}
