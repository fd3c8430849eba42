package traffic

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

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

// An Origin is the description from which the Keys of a [Traffic] were generated. [KeySpace.Traffic] and [Traffic.Expected]
// set one, so that simulations and plans do not mistake those keys for recorded ones.
type Origin struct {
	Traffic Traffic // the description; for a [KeySpace], it has only Users and Tenants
	Seed    uint64  // the random seed with which the record counts were drawn

	named    []int // the positions of Traffic.Hot in the table of keys
	realKeys bool  // the keys contain no name, as under {user%8}
}

// HasGeneratedKeys reports whether the keys have generated names, such as user-0, which simulations and plans replace; see the
// package comment. It is false if o is nil, if the description itself had Keys, and if the keys contain no generated name, as
// with the template "{user%8}".
func (o *Origin) HasGeneratedKeys() bool { return o != nil && o.Traffic.Keys == nil && !o.realKeys }

// IsGenerated is like [Origin.HasGeneratedKeys] for the key with the given index in [Traffic.Keys]. It is false for the keys that
// [Traffic.Hot] names.
func (o *Origin) IsGenerated(key int) bool {
	return o.HasGeneratedKeys() && !slices.Contains(o.named, key)
}

// IsPlain reports whether the description has only generated users and their tenants, with shares that never change. Their
// distributions then describe the traffic completely, so a caller can save those instead of a list of keys. o must not be nil.
func (o *Origin) IsPlain() bool {
	t := o.Traffic
	// Tenants, and keys of users and tenants, count as plain. So they are removed from the copy before the check.
	if !t.UsesSessions() && !uses(t.Key, ByGroup) {
		t.Key = ByUser
	}
	t.Tenants = Population{}
	return t.Keys == nil && !t.shaped()
}

// A Detail says whether a table of generated keys lists every key, or saves memory by merging the smallest ones.
type Detail int

const (
	// EveryKey lists every key that has records, which takes about 50 bytes for each.
	EveryKey Detail = iota
	// HeavyKeys is the same as EveryKey for up to 200,000 keys. Beyond that, it merges small keys of the same tenant into
	// one key that carries their combined load, as [keytable.Sampling] describes. Up to a million keys, it does so only if that
	// halves the table. A simulation then needs no more time or memory for 100 million keys than for one million. Merging
	// makes the partitions look slightly less even: the standard deviation of a partition's load grows by at most 5%, or by
	// that of a million equal keys.
	HeavyKeys
)

// Expected converts a description with hot keys, bursts or tenants into the form that a recording has: a table of keys with
// counts, and their distribution over time. Packages placement and plan calculate with that form. Most callers need neither
// this method nor [Traffic.Counted], because those packages convert traffic themselves. The errors are those of
// [Traffic.Open].
//
// The counts in the result's Keys are proportional to each key's expected share of the whole run. If those shares change over
// time, the result also has a Timeline on the same scale. Its PeakRate is the mean rate in the busiest period of length peak.
// A peak of 0 means one bucket of the timeline, which is a second for a run of up to half an hour, and a minute for a run of a
// day.
//
// For a replay, the result instead has a Trace of the records as they are replayed, and no rate.
func (t Traffic) Expected(seed uint64, peak time.Duration, detail Detail) (*Traffic, error) {
	stream, err := t.Open(seed)
	if err != nil {
		return nil, err
	}
	if t.Replays() {
		return stream.record()
	}
	origin := &Origin{Traffic: t, Seed: seed, realKeys: !t.hasGeneratedKeys()}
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
	invented := stream.GeneratedKeys()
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

// Counted returns the traffic with a table of Keys that is serialised in the topic's key encoding. Packages placement and plan
// call it on whatever traffic they are given. If t is recorded traffic that no other field changes, the result is t itself.
//
// Other traffic is converted as by [Traffic.Expected], which explains peak. The seed is 0, so the users have the same tenants
// as in an experiment with the default seed. Rate and Duration may be missing if the shares of the keys do not change over
// time. If t is nil or invalid, the error is a [*finding.FieldError]. Counted also fails if the encoding cannot serialise the
// generated keys.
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
	if err := t.checkCounted(); err != nil {
		return nil, err
	}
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

// checkCounted refuses a run that is too long for a pass over its records.
func (t *Traffic) checkCounted() error {
	if records := t.Records(); records > MaxCountedRecords {
		return finding.Invalid("Duration", "use a shorter run", "the keys must be counted in %s records, and the limit is %s",
			units.FormatCount(int64(records)), units.FormatCount(MaxCountedRecords))
	}
	return nil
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

const (
	// exactKeys is the most keys that [HeavyKeys] lists in full. A plan for so many takes a few seconds and 400 MB. A
	// higher limit would be exact for more inputs, at a cost in time and memory.
	exactKeys = 1_000_000
	// unmergedKeys is the most keys that it always lists in full. Merging leaves about half as many, so it would save little.
	unmergedKeys = 200_000
)

// A mergedKey is a key of a table, whose weight includes that of the small keys that were merged into it.
type mergedKey struct {
	key    int32
	weight float64
}

// merged returns the keys of a table with some detail, or nil if that lists every key.
func (k weightedKeys) merged(detail Detail) []mergedKey {
	if detail != HeavyKeys || len(k.weights) <= unmergedKeys {
		return nil
	}
	limit, most := k.mergeLimit(), len(k.weights)
	if most <= exactKeys {
		most /= 2
	}
	// No two keys above half of the limit can be merged. Counting them is much quicker than trying.
	if floats.Count(func(w float64) bool { return 2*w > limit }, k.weights) > most {
		return nil
	}
	if list := k.mergeSmallKeys(limit); len(list) <= most {
		return list
	}
	return nil
}

// mergeLimit returns the highest weight of a merged key.
//
// The variance of a partition's load is proportional to the sum of the squared shares. If no merged key has more than the
// share s, merging adds at most s to that sum. So s can be a tenth of the true sum, which makes the standard deviation 5%
// larger.
func (k weightedKeys) mergeLimit() float64 {
	var squares float64
	for _, w := range k.weights {
		squares += w * w
	}
	total := pairwiseSum(k.weights)
	const (
		// Merging may add one part in varianceParts to the variance. Fewer parts would give a smaller table that
		// looks more uneven than the real keys are.
		varianceParts = 10
		// One huge key dominates the sum of squares, and would allow large merged keys. A plan that isolates that key
		// must still see the others as even, so no merged key has more than 1/minMergedKeys of the load.
		minMergedKeys = exactKeys / 10
		// Equal keys can add up to exactly the limit. Floating-point error must not decide whether the last one fits.
		rounding = 1e-9
	)
	// Equal keys have a tiny sum of squares, which would allow no merging at all, so the limit is at least the weight of one
	// among exactKeys equal keys.
	limit := max(squares/total/varianceParts, total/exactKeys)
	return min(limit, total/minMergedKeys) * (1 + rounding)
}

// mergeSmallKeys merges small keys of the same tenant up to a weight, as [HeavyKeys] describes.
func (k weightedKeys) mergeSmallKeys(limit float64) (list []mergedKey) {
	open := slices.Repeat([]int{-1}, max(1, len(k.tenants))) // by tenant, the merged key that takes further keys
	for key, w := range k.weights {
		last := &open[k.tenantOf(key)]
		_, alone := k.index[int32(key)]
		if !alone && *last >= 0 && list[*last].weight+w <= limit {
			list[*last].weight += w
			continue
		}
		if !alone {
			*last = len(list)
		}
		list = append(list, mergedKey{int32(key), w})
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
	if list := k.merged(detail); list != nil {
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
			// The load that a key has taken over is marked as extra, so that it does not look like a hot key.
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
