package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// SavedSpreads are the spreads of one key source, at least one.
type SavedSpreads []*placement.Spread

// Write renders the spreads, see [Spreads] and [SpreadsBench].
func (s SavedSpreads) Write(w io.Writer, f Format) error {
	if f == JSON {
		return errOriginal
	}
	return Spreads(w, f, s)
}

// errOriginal is what rendering a saved result as JSON gives.
var errOriginal = errors.New("write saved result: its JSON is the file itself")

// loadSpreads reads spreads and holds them to what [Spreads] takes for granted.
func loadSpreads(text []byte) (Result, error) {
	var saved struct {
		Results []*placement.Spread `json:"results"`
	}
	if err := json.Unmarshal(text, &saved); err != nil {
		return nil, err
	}
	if len(saved.Results) == 0 {
		return nil, errors.New("results is empty")
	}
	for i, r := range saved.Results {
		if r == nil {
			return nil, fmt.Errorf("results[%d] is null", i)
		}
		if r.By == "" { // saved before there was another
			r.By = placement.Records
		}
		if err := checkSpread(r); err != nil {
			return nil, prefix(fmt.Sprintf("results[%d].", i), err)
		}
		if r.By != saved.Results[0].By && r.Keys > 0 {
			return nil, fmt.Errorf("results[%d].by is %s, which is not that of results[0]", i, r.By)
		}
		if r.Compact() != saved.Results[0].Compact() {
			return nil, fmt.Errorf("results[%d].load: some results have one and some have not", i)
		}
		if !sameTopKeys(r.TopKeys, saved.Results[0].TopKeys) {
			return nil, fmt.Errorf("results[%d].topKeys are others than those of results[0]", i)
		}
		if !sameTenants(r.Tenants, saved.Results[0].Tenants) {
			return nil, fmt.Errorf("results[%d].tenants are others than those of results[0]", i)
		}
	}
	return SavedSpreads(saved.Results), nil
}

// checkSpread returns what is wrong with a spread, beginning with the field.
func checkSpread(r *placement.Spread) error {
	if err := checkCount(r.Partitions); err != nil {
		return err
	}
	if _, err := placement.ParseWeight(string(r.By)); err != nil {
		return unknown("by", string(r.By))
	}
	if err := notNegative(amount{"records", r.Records}, amount{"keys", int64(r.Keys)}, amount{"bytes", r.Bytes}, amount{"tenantCount", int64(r.TenantCount)}); err != nil {
		return err
	}
	if r.Idle < 0 || r.Idle > r.Partitions {
		return fmt.Errorf("idle is %d of %d partitions", r.Idle, r.Partitions)
	}
	n := float64(r.Partitions)
	if err := first(
		within(1, n, figure{"imbalance", r.Imbalance}, figure{"bytesImbalance", r.BytesImbalance}, figure{"floor", r.Floor}),
		shares(figure{"ceilingShare", r.CeilingShare}, figure{"gini", r.Gini}, figure{"entropy", r.Entropy}, figure{"pValue", r.PValue}, figure{"imbalancePValue", r.ImbalancePValue}),
		within(0, math.Sqrt(n-1), figure{"cv", r.CV}, figure{"cvExpected", r.CVExpected}),
		within(0, 1-1/n, figure{"gini", r.Gini}),
		figures(figure{"chiSquared", r.ChiSquared}),
		together(r.Imbalance != nil, "imbalance", figure{"ceilingShare", r.CeilingShare}, figure{"cv", r.CV}, figure{"gini", r.Gini}, figure{"entropy", r.Entropy}),
		checkVerdictName(r), checkPlacementTest(r), checkOccupancy(r),
	); err != nil {
		return err
	}
	if r.Floor != nil && r.Imbalance != nil && *r.Floor > *r.Imbalance*(1+slack) {
		return fmt.Errorf("floor is %g, above the imbalance of %g", *r.Floor, *r.Imbalance)
	}
	if !r.Compact() {
		if err := checkLoad(r); err != nil {
			return err
		}
	}
	if err := follows(figure{"ceilingShare", r.CeilingShare}, 1/value(r.Imbalance), "imbalance"); err != nil {
		return err
	}
	for i, k := range r.TopKeys {
		if err := checkTopKey(r, k); err != nil {
			return fmt.Errorf("topKeys[%d].%w", i, err)
		}
	}
	if len(r.Tenants) > r.TenantCount {
		return fmt.Errorf("tenantCount is %d, but tenants has %d", r.TenantCount, len(r.Tenants))
	}
	for i, t := range r.Tenants {
		err := first(
			upTo(r.Records, amount{"records", t.Records}), upTo(r.Bytes, amount{"bytes", t.Bytes}), upTo(int64(r.Keys), amount{"keys", int64(t.Keys)}),
			upTo(int64(r.Partitions), amount{"partitions", int64(t.Partitions)}), shares(figure{"share", &t.Share}),
		)
		if err != nil {
			return prefix(fmt.Sprintf("tenants[%d].", i), err)
		}
	}
	if r.HotKey != nil {
		if err := first(checkTopKey(r, r.HotKey.TopKey), figures(figure{"excessShare", r.HotKey.ExcessShare})); err != nil {
			return fmt.Errorf("hotKey.%w", err)
		}
	}
	return nil
}

func checkVerdictName(r *placement.Spread) error {
	switch {
	case r.Verdict == nil:
		return nil
	case r.Imbalance == nil:
		return fmt.Errorf("verdict is %s, but imbalance is null", *r.Verdict)
	case !slices.Contains([]metrics.Verdict{metrics.FewKeys, metrics.HotKey, metrics.Uneven, metrics.Fair}, *r.Verdict):
		return unknown("verdict", string(*r.Verdict))
	}
	return nil
}

func checkPlacementTest(r *placement.Spread) error {
	t := r.PlacementTest
	if t == nil {
		return nil
	}
	if r.ImbalancePValue == nil {
		return errors.New("imbalancePValue is null beside a placementTest")
	}
	return prefix("placementTest.", first(
		notNegative(amount{"placements", int64(t.Placements)}), upTo(int64(r.Keys), amount{"keys", int64(t.Keys)}), upTo(int64(t.Keys), amount{"exactKeys", int64(t.ExactKeys)}),
	))
}

func checkOccupancy(r *placement.Spread) error {
	o := r.Occupancy
	if o == nil {
		return nil
	}
	return prefix("occupancy.", first(
		upTo(int64(r.Keys), amount{"keysMax", int64(o.KeysMax)}), within(0, float64(r.Keys), figure{"keysMaxExpected", &o.KeysMaxExpected}),
		shares(figure{"keysMaxPValue", &o.KeysMaxPValue}), within(0, float64(r.Partitions), figure{"idleExpected", &o.IdleExpected}),
	))
}

// checkLoad checks the loads and what they add up to.
func checkLoad(r *placement.Spread) error {
	if len(r.Load) != r.Partitions {
		return fmt.Errorf("load has %d entries for %d partitions", len(r.Load), r.Partitions)
	}
	var placed, records, size, keys sum
	loads, sizes, counts := make([]int64, len(r.Load)), make([]int64, len(r.Load)), make([]int64, len(r.Load))
	for p, l := range r.Load {
		if l.Partition != p {
			return fmt.Errorf("load[%d].partition is %d", p, l.Partition)
		}
		if err := notNegative(amount{"records", l.Records}, amount{"keys", int64(l.Keys)}, amount{"bytes", l.Bytes}); err != nil {
			return fmt.Errorf("load[%d].%w", p, err)
		}
		loads[p], sizes[p], counts[p] = load(r, l), l.Bytes, int64(l.Keys)
		placed.add(loads[p])
		records.add(l.Records)
		size.add(l.Bytes)
		keys.add(int64(l.Keys))
	}
	placedKeys := keys.value
	for i, u := range r.Undecided {
		if err := notNegative(amount{"records", u.Records}, amount{"bytes", u.Bytes}, amount{"keys", int64(u.Keys)}); err != nil {
			return fmt.Errorf("undecided[%d].%w", i, err)
		}
		records.add(u.Records)
		size.add(u.Bytes)
		keys.add(int64(u.Keys))
	}
	for _, total := range []struct {
		name  string
		sum   sum
		value int64
	}{{"records", records, r.Records}, {"bytes", size, r.Bytes}, {"keys", keys, int64(r.Keys)}} {
		if total.name == "keys" && r.Basis == "measured" {
			continue // A key may have been read from several partitions.
		}
		if total.sum.overflow || total.sum.value != total.value {
			return fmt.Errorf("%s is %d, which is not what load and undecided add up to", total.name, total.value)
		}
	}
	if (r.Imbalance == nil) != (placed.value == 0) {
		return errors.New("imbalance does not match load: it is null if and only if there is none")
	}
	b := new(metrics.Meter).Measure(loads)
	if r.Idle != b.Idle {
		return fmt.Errorf("idle is %d, but from load follows %d", r.Idle, b.Idle)
	}
	sizeImbalance := math.NaN()
	if r.Bytes > 0 {
		sizeImbalance = metrics.Imbalance(sizes)
	}
	test, of := metrics.ChiSquare{Statistic: math.NaN(), P: math.NaN()}, "load"
	switch {
	case r.Counted == "keys" && placedKeys > 0:
		test = metrics.KeyCounts(counts)
	case r.Counted == "records":
		test = metrics.RecordCounts(loads)
	}
	return first(
		follows(figure{"imbalance", r.Imbalance}, b.Imbalance, of), follows(figure{"bytesImbalance", r.BytesImbalance}, sizeImbalance, of),
		follows(figure{"cv", r.CV}, b.CV, of), follows(figure{"gini", r.Gini}, b.Gini, of), follows(figure{"entropy", r.Entropy}, b.Entropy, of),
		follows(figure{"chiSquared", r.ChiSquared}, test.Statistic, of), follows(figure{"pValue", r.PValue}, test.P, of),
	)
}

func checkTopKey(r *placement.Spread, k placement.TopKey) error {
	if err := checkKeyText(k.KeyText); err != nil {
		return err
	}
	if k.Records < 0 || k.Records > r.Records {
		return fmt.Errorf("records is %d of %d", k.Records, r.Records)
	}
	if k.Bytes < 0 || k.Bytes > r.Bytes {
		return fmt.Errorf("bytes is %d of %d", k.Bytes, r.Bytes)
	}
	share := 0.0
	if total := r.Of(r.Records, r.Bytes); total > 0 {
		share = float64(r.Of(k.Records, k.Bytes)) / float64(total)
	}
	if err := follows(figure{"share", &k.Share}, share, string(r.By)); err != nil {
		return err
	}
	if k.Partition == nil {
		return nil
	}
	if *k.Partition < 0 || *k.Partition >= r.Partitions {
		return fmt.Errorf("partition is %d of %d partitions", *k.Partition, r.Partitions)
	}
	if weight := r.Of(k.Records, k.Bytes); !r.Compact() && weight > load(r, r.Load[*k.Partition]) {
		return fmt.Errorf("%s is %d, more than its partition has", r.By, weight)
	}
	return nil
}

func sameTopKeys(a, b []placement.TopKey) bool {
	return slices.EqualFunc(a, b, func(a, b placement.TopKey) bool {
		return a.Records == b.Records && a.Bytes == b.Bytes && a.KeyHex == b.KeyHex && (a.Key == nil) == (b.Key == nil) && (a.Key == nil || *a.Key == *b.Key)
	})
}

// sameTenants compares what is the same at every count.
func sameTenants(a, b []placement.TenantSpread) bool {
	return slices.EqualFunc(a, b, func(a, b placement.TenantSpread) bool {
		a.Partitions = b.Partitions
		return a == b
	})
}

// checkKeyText returns what is wrong with a key.
func checkKeyText(k partition.KeyText) error {
	if k.KeyHex == "" {
		return nil
	}
	if k.Key == nil {
		return errors.New("key is null beside a keyHex")
	}
	if _, err := k.Bytes(); err != nil {
		return errors.New("keyHex is not hexadecimal")
	}
	return nil
}

// A sum adds numbers of 0 or more up and knows when they are too many.
type sum struct {
	value    int64
	overflow bool
}

func (s *sum) add(n int64) {
	s.overflow = s.overflow || n > math.MaxInt64-s.value
	s.value += n
}

func (s SavedSpreads) heading() string {
	title := fmt.Sprintf("%s over %s", commas(s.clients()), countsOf(s.counts(), s[0].Unit))
	switch inputs := inputsOf(s); {
	case len(inputs) > 1:
		title = topicsTitle(inputs)
	case inputs[0] != "":
		title = inputs[0] + ", " + title
	}
	if encoding := s[0].KeyEncoding; encoding != "" && encoding != "raw" {
		title += ", " + encoding + " keys"
	}
	if s[0].By != placement.Records {
		return "Balance of " + string(s[0].By) + ": " + title
	}
	return "Balance: " + title
}

func (s SavedSpreads) facts() []string {
	var facts []string
	if s[0].KeyEncoding != "" {
		facts = append(facts, "key encoding "+s[0].KeyEncoding)
	}
	for _, r := range s {
		if t := r.PlacementTest; t != nil {
			facts = append(facts, fmt.Sprintf("%s random placements from random seed %d", Count(int64(t.Placements)), t.RandomSeed))
			break
		}
	}
	for _, r := range s {
		facts = append(facts, r.Basis)
	}
	return unique(facts)
}

func (s SavedSpreads) summary() []string {
	if isSweep(s) || len(s) > summaryLines {
		return s.rangeSummary()
	}
	var list []string
	for _, r := range s {
		said := ""
		if r.Input != "" {
			said = r.Input + ", "
		}
		said += fmt.Sprintf("%s over %s: ", r.Client, Plural(int64(r.Partitions), r.Unit))
		if r.Imbalance == nil || r.Verdict == nil {
			said += r.Reason
		} else {
			said += fmt.Sprintf("%s, imbalance %s", *r.Verdict, Ratio(*r.Imbalance))
			if r.By != placement.Records {
				said += " of " + string(r.By)
			}
			if chance := noiseOrReal(r); chance != isUnknown {
				said += " (" + chance + ")"
			}
		}
		list = append(list, said)
	}
	return list
}

// rangeSummary says how far the imbalance of each client goes.
func (s SavedSpreads) rangeSummary() []string {
	var list []string
	for _, swept := range placement.ByClient(s) {
		var counts []int
		var least, greatest *placement.Spread
		for _, r := range swept {
			counts = append(counts, r.Partitions)
			if r.Imbalance == nil {
				continue
			}
			if least == nil || *r.Imbalance < *least.Imbalance {
				least = r
			}
			if greatest == nil || *r.Imbalance > *greatest.Imbalance {
				greatest = r
			}
		}
		said := fmt.Sprintf("%s over %s: ", swept[0].Client, countsOf(counts, swept[0].Unit))
		if swept[0].Input != "" {
			said = swept[0].Input + ", " + said
		}
		if least == nil {
			said += "no record is placed by its key"
		} else {
			said += fmt.Sprintf("imbalance from %s at %s to %s at %s", Ratio(*least.Imbalance), Count(int64(least.Partitions)), Ratio(*greatest.Imbalance), Count(int64(greatest.Partitions)))
		}
		list = append(list, said)
	}
	return list
}

func (s SavedSpreads) clients() []string {
	var names []string
	for _, r := range s {
		names = append(names, r.Client)
	}
	return unique(names)
}

func (s SavedSpreads) counts() []int {
	var counts []int
	for _, r := range s {
		if !slices.Contains(counts, r.Partitions) {
			counts = append(counts, r.Partitions)
		}
	}
	return counts
}

// commas lists names for a sentence, of many the first ones.
func commas(names []string) string {
	const most = 6
	if more := len(names) - most; more > 1 {
		names = append(slices.Clone(names[:most]), fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}

// countList lists partition counts for a sentence, of many the first and the
// last.
func countList(counts []int) string {
	const most = 12
	if len(counts) > most {
		return fmt.Sprintf("%d…%d", counts[0], counts[len(counts)-1])
	}
	var texts []string
	for _, n := range counts {
		texts = append(texts, strconv.Itoa(n))
	}
	return strings.Join(texts, ", ")
}

// countsOf is countList with what is counted: "6, 12 partitions".
func countsOf(counts []int, unit string) string {
	if len(counts) == 1 {
		return Plural(int64(counts[0]), unit)
	}
	return countList(counts) + " " + unit + "s"
}
