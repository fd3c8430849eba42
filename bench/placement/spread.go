package placement

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
)

// Options configures [Spread] and [Spreads]. The zero value is valid.
type Options struct {
	By  Weight // [Records], the default, or [Bytes]
	Top int    // length of Balance.TopKeys; default 10

	// Test compares each balance with random placements of the same keys, which are drawn from Seed. That takes about
	// 0.1 s per partition count, and is left out for more than 16 counts.
	Test bool
	Seed uint64

	Progress func() // if set, called after each partition count
}

const (
	// topKeys is the default length of the lists of keys. It affects no metric.
	topKeys = 10
	// testedCounts is the most partition counts that get the placement test, which then takes under two seconds.
	// Without the test, a verdict can be Fair where the test would have made it Uneven.
	testedCounts = 16
	// Beyond either of these limits, results are compact. A complete result takes several passes over the keys, and 32
	// bytes per partition, or 128 MB at the limit.
	listedCounts     = 64
	listedPartitions = 4_000_000
)

// Spread places the keys of t on the topic's partitions. Recorded keys must be serialised in the topic's encoding. If t was
// read from this topic, the loads are the measured ones; see [traffic.Traffic.Measures]. For generated keys, the imbalance is
// the median over key names, and the other figures are for names near that median. Keys with a time bucket are
// judged in their [Balance.WorstBucket]. That needs a trace; without one, and in a compact result, they get no verdict.
//
// It returns a [*finding.FieldError] if t is nil or invalid, a plain error if the client does not allow the partition count,
// and the error of ctx if that ends. A faulty partitioner gives a [*partition.Fault], and any other panic a
// [*partition.PanicError].
func Spread(ctx context.Context, t *traffic.Traffic, topic partition.Topic, o Options) (*Balance, error) {
	balances, err := Spreads(ctx, t, topic, []int{topic.Partitions}, o)
	if err != nil {
		return nil, err
	}
	return balances[0], nil
}

// Spreads is like [Spread] for each of the counts in place of topic.Partitions, and hashes the keys only once.
// Beyond 64 counts or 4 million partitions in all, the results are simulated and [Balance.Compact]. Each then takes
// about 1 kB. The errors are those of Spread.
func Spreads(
	ctx context.Context, t *traffic.Traffic, topic partition.Topic, counts []int, o Options,
) (_ []*Balance, err error) {
	defer fault.Recover(&err)
	if ctx == nil {
		return nil, finding.Invalid("ctx", "", "is missing")
	}
	topic = topic.WithDefaults()
	partitions := 0
	for _, n := range counts {
		if err := check(topic.Resized(n)); err != nil {
			return nil, err
		}
		partitions += n
	}
	if len(counts) == 0 {
		return nil, nil
	}
	if t, err = t.Counted(topic, 0, traffic.EveryKey); err != nil {
		return nil, finding.Within("Traffic", err)
	}
	o.Test = o.Test && len(counts) <= testedCounts
	s := newSpreader(t, topic, o)
	compact := len(counts) > listedCounts || partitions > listedPartitions
	buckets := s.timeBuckets(compact)
	if compact {
		return s.sweep(ctx, counts)
	}
	s.placements = make([]partition.Placement, s.keys.Len())
	s.tenants = newTenantIndex(s.keys, s.By)
	var balances []*Balance
	for _, n := range counts {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if len(buckets) > 1 {
			balances = append(balances, s.spreadWorst(buckets, n))
		} else {
			balances = append(balances, s.spread(n))
		}
		s.Progress()
	}
	return balances, nil
}

// A spreader holds what does not depend on the partition count.
type spreader struct {
	Options
	traffic *traffic.Traffic
	keys    *keytable.Table
	topic   partition.Topic
	digests *keytable.Digests
	keySets *keysets.Sets // nil for real keys

	findings  []finding.Finding // of a simulated result
	top       []int             // indexes of the largest keys
	bulkiest  []int             // index of the key with the most bytes, if there is any key
	weights   stats.Weights     // of the hashed keys
	variance  float64           // from sampling, summed over the hashed keys
	undecided []Undecided       // keys that the client does not hash
	even      traffic.Load      // the part of undecided that the client spreads over all partitions

	// Compact results do not need these fields, so only the others set them.
	placements []partition.Placement // at the latest partition count
	largeNames *keytable.Table       // the names of the large generated keys for those placements; may be nil
	tenants    *tenantIndex
}

func newSpreader(t *traffic.Traffic, topic partition.Topic, o Options) *spreader {
	o.By = cmp.Or(o.By, Records)
	if o.Progress == nil {
		o.Progress = func() {}
	}
	s := &spreader{
		Options: o, traffic: t, keys: t.Keys, topic: topic,
		digests: keytable.NewDigests(t.Keys, topic.Client.ForEncoding(topic.Encoding)),
	}
	s.keySets = keySetsOf(t, topic.Encoding, func() *keyload.Traffic { return keyload.OfCounts(t.Keys, s.digests, o.By == Bytes, 1) })
	s.top = traffic.Largest(cmp.Or(o.Top, topKeys), s.keys.Len(), s.weightOf)
	s.top = slices.DeleteFunc(s.top, s.keys.IsUnlisted)
	s.bulkiest = traffic.Largest(1, s.keys.Len(), func(i int) int64 { return Bytes.Of(s.keys.Counted(i)) })
	var undecided [partition.Refused + 1]Undecided
	for i := range s.keys.Len() {
		// Whether a client hashes a key does not depend on the partition count, so the keys are classified only once.
		rule := s.digests.Rule(i)
		if rule.Decides() {
			w := s.By.Of(s.keys.Records(i), s.keys.Bytes(i))
			s.weights.Add(w)
			// In a sampled table, a key with its own load c was kept with a probability of about c/w, and then carries
			// w. The Horvitz–Thompson estimate of the variance that this adds is w·(w − c), which is 0 for an exact
			// key.
			s.variance += float64(w) * float64(w-s.weightOf(i))
			continue
		}
		if rule != partition.Refused {
			s.even.Records += s.keys.Records(i)
			s.even.Bytes += s.keys.Bytes(i)
		}
		u := &undecided[rule]
		u.Rule = rule.String()
		u.Records += s.keys.Records(i)
		u.Bytes += s.keys.Bytes(i)
		u.Keys += s.keys.Represents(i)
	}
	s.undecided = slices.DeleteFunc(undecided[:], func(u Undecided) bool { return u.Rule == "" })
	s.findings = append(t.FindingsOn(topic), s.undecidedFindings()...)
	return s
}

// weightOf returns the load that is known to belong to key i itself. Ranking by the full load would present a sampled
// key, which also carries the load of omitted keys, as a hot key.
func (s *spreader) weightOf(i int) int64 { return s.By.Of(s.keys.Counted(i)) }

// undecidedFindings reports the records that no key places. Without a finding, a topic whose records mostly have
// no key would look well balanced, and nobody would know that they have no order.
func (s *spreader) undecidedFindings() (found []finding.Finding) {
	client := s.topic.Client
	if client.IgnoresKey() {
		return []finding.Finding{keysIgnored(client)}
	}
	total, _ := s.keys.Total()
	for _, u := range s.undecided {
		if u.Rule == partition.Refused.String() {
			f := finding.Finding{Code: finding.UnhashedRecords, Subject: client.Name, Count: u.Records, Total: total}
			found = append(found, f)
		}
	}
	if s.even.Records > 0 {
		f := finding.Finding{Code: finding.UnhashedRecords, Variant: finding.CountedEvenly, Count: s.even.Records, Total: total}
		found = append(found, f)
	}
	return found
}

func keysIgnored(client *partition.Client) finding.Finding {
	return finding.Finding{Code: finding.KeysIgnored, Subject: client.Name, Description: client.Keyed.String()}
}

// spread returns the complete balance on n partitions.
func (s *spreader) spread(n int) *Balance {
	b := s.newBalance(n)
	s.digests.Place(s.placements, n)
	median := s.overNames(n, keysets.Most)
	s.largeNames = nil
	if median != nil {
		s.rename(median, n)
	}
	b.Load = make([]traffic.Load, n)
	for p := range b.Load {
		b.Load[p].Partition = p
	}
	for _, i := range s.top {
		b.TopKeys = append(b.TopKeys, s.topKey(b, i))
	}
	var t totals
	// A measurement is preferred to the model, because it holds whichever partitioner the producers use.
	if s.traffic.Measures(s.topic.Resized(n)) {
		t = s.observe(b)
	} else {
		t = s.simulate(b)
	}
	b.TenantCount = s.tenants.count
	b.Tenants = s.tenants.spread(s.placements, n)
	median.apply(b)
	s.test(b, t)
	s.conclude(b, t)
	return b
}

// simulate sets the loads and metrics of b from s.placements.
func (s *spreader) simulate(b *Balance) totals {
	heaviestOf := make([]int32, b.Partitions) // 1 + index of each partition's largest key
	for i, place := range s.placements {
		p, ok := place.Partition()
		if !ok {
			continue
		}
		l := &b.Load[p]
		l.Records += s.keys.Records(i)
		l.Bytes += s.keys.Bytes(i)
		l.Keys += s.keys.Represents(i)
		if h := heaviestOf[p]; h == 0 || s.weightOf(i) > s.weightOf(int(h-1)) {
			heaviestOf[p] = int32(i + 1)
		}
	}
	t := s.addEven(b.totals())
	for p := range b.Load { // These whole numbers differ by at most 1, and add up to the total.
		b.Load[p].Records += equalPart(s.even.Records, p, b.Partitions)
		b.Load[p].Bytes += equalPart(s.even.Bytes, p, b.Partitions)
	}
	b.measure(t)
	s.expect(b)
	b.Occupancy = occupancy(t.keys)
	if i := int(heaviestOf[heaviest(t.load)] - 1); sum(t.load) > 0 && !s.keys.IsUnlisted(i) {
		b.HotKey = s.hotKey(b, i, t)
	}
	return t
}

func equalPart(total int64, p, n int) int64 {
	return total/int64(n) + (total%int64(n)+int64(p))/int64(n)
}

// addEven completes the totals of the hashed keys.
func (s *spreader) addEven(t totals) totals {
	t.evenLoad = s.By.Of(s.even.Records, s.even.Bytes)
	t.evenBytes = s.even.Bytes
	return t
}

// load returns the sum of the loads of all partitions.
func (s *spreader) load() int64 { return s.weights.Records() + s.By.Of(s.even.Records, s.even.Bytes) }

// newBalance returns a simulated result without loads.
func (s *spreader) newBalance(n int) *Balance {
	client := s.digests.Client()
	records, bytes := s.keys.Total()
	b := &Balance{
		Client: client.Name, Partitions: n, Unit: client.Unit,
		KeyEncoding: s.topic.Encoding.String(), Basis: "simulated", By: s.By,
		Records: records, Keys: s.keys.Distinct(), Bytes: bytes,
		TopKeys: []TopKey{}, Load: []traffic.Load{},
		Undecided: slices.Clone(s.undecided), Findings: slices.Clone(s.findings),
	}
	if known := client.KnownImbalance(n); known > 0 {
		b.Findings = append(b.Findings, finding.Finding{Code: finding.WeakHash, Partitions: n, Value: known})
	}
	// The imbalance is a maximum over n partitions, so its error is that of the unluckiest one. A normal error exceeds
	// z standard errors with a probability below exp(−z²/2). This z makes that 1/(oneIn·n) for each partition, and so
	// at most 1/oneIn for all of them. A higher confidence would widen the error, and withhold more verdicts.
	const oneIn = 100
	z := math.Sqrt(2 * math.Log(oneIn*float64(n)))
	if s.keys.Sampling() != nil {
		// Each key is on a given partition with the probability 1/n, so the error of that partition's load has the
		// variance s.variance·(n−1)/n². The result is z standard errors, divided by the mean load.
		b.ImbalanceError = new(z * math.Sqrt(s.variance*float64(n-1)) / float64(max(1, s.load())))
	}
	if sample, ok := finding.Find(s.traffic.Findings, finding.SampledRecords); ok {
		b.ReliableCount = int64(sample.Limit)
		// The same formula applies if each record that was read stands for sample.Total records, which gives the
		// variance records·(sample.Total − 1). The two samples are independent, so their errors add in squares.
		e := z * math.Sqrt(float64(n-1)*float64(sample.Total-1)/float64(records))
		b.ImbalanceError = new(math.Hypot(e, *cmp.Or(b.ImbalanceError, new(0.0))))
	}
	return b
}

// expect sets the metrics that assume that the client places every record.
func (s *spreader) expect(b *Balance) {
	if b.ImbalanceError == nil {
		hashed := float64(s.weights.Records()) / float64(s.load()) // Even load raises the mean, and not the deviation.
		b.CVExpected = finite(hashed * stats.ExpectedCV(b.Partitions, s.weights.S2()))
	}
	// All records of the largest key go to one partition, whatever the hash.
	b.Floor = finite(max(1, metrics.OverMean(s.weights.Heaviest(), s.load(), b.Partitions)))
}

// test compares b with random placements of the same keys, if they are comparable.
func (s *spreader) test(b *Balance, t totals) {
	// The test places whole keys with their exact loads. A sample does not have those loads.
	if !s.Test || b.HotKey == nil || b.ImbalanceError != nil {
		return
	}
	// Measured loads can include records without a key, or keys on several partitions, which the test cannot imitate.
	if b.Basis == "measured" && (len(s.undecided) > 0 || b.SplitKeys > 0 && b.Floor == nil) {
		return
	}
	b.ImbalancePValue = finite(s.weights.PlacementTest(b.Partitions, slices.Max(t.load), s.Seed))
	if b.ImbalancePValue != nil {
		b.PlacementTest = &PlacementTest{
			Placements: stats.Placements, Keys: s.weights.Keys(),
			ExactKeys: min(s.weights.Keys(), stats.PlacementKeys), Seed: s.Seed,
		}
	}
}

// conclude adds the findings about bytes, and the verdict.
func (s *spreader) conclude(b *Balance, t totals) {
	// The error of a sample is known only in records. A few large records that it missed could change the bytes.
	if b.Sampled() && b.By == Bytes {
		sampled := finding.Finding{Code: finding.NoisyPlan, Severity: finding.Blocker, Variant: finding.InBytes}
		b.Findings = append(b.Findings, sampled)
	}
	if f, uneven := b.unevenBytes(t); uneven {
		key := s.topKey(b, s.bulkiest[0])
		f.Name = key.Key
		f.Count, f.Total = key.Bytes, b.Bytes
		b.Findings = append(b.Findings, f)
	}
	b.judge(t)
}

// hotKey describes key i as the hot key of simulated loads.
func (s *spreader) hotKey(b *Balance, i int, t totals) *HotKey {
	return &HotKey{TopKey: s.topKey(b, i), ExcessShare: excessShare(s.weightOf(i), t)}
}

func (s *spreader) topKey(b *Balance, i int) TopKey {
	k := TopKey{Key: s.nameOf(i)}
	k.Records, k.Bytes = s.keys.Counted(i)
	k.Share = b.Share(k.Records, k.Bytes)
	if p, ok := s.placementOf(i, b.Partitions).Partition(); ok {
		k.Partition = &p
	}
	return k
}
