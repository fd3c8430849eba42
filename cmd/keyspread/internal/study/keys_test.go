package study

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/plan"
	_ "github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/partition"
)

const partitions = 4

func surveyOf(t *testing.T, path string, d plan.Demand, orderedBy string, keys ...string) (*Survey, setup.Setup) {
	t.Helper()
	s := setup.New(setup.Simulating)
	s.Reader = input.NewReader(t.Context(), nil, ui.NewConsole(io.Discard, ""), input.Options{})
	s.Keys, s.OrderedBy, s.Effort = keys, orderedBy, setup.Effort{MaxRecords: 1000, MaxKeySets: 11}
	s.OfferDemand(d, setup.FromFlag)
	assert.NilError(t, s.Build(t.Context(), path))
	survey, err := NewSurvey(t.Context(), &s)
	assert.NilError(t, err)
	return survey, s
}

// compareKeys compares keys for consumers of 10/s. A rate of 0 replays a trace.
func compareKeys(t *testing.T, path string, rate float64, orderedBy string, keys ...string) []*scenario.Row {
	t.Helper()
	survey, s := surveyOf(t, path, plan.Demand{PeakRate: rate, ConsumerRate: 10, Partitions: partitions, Seed: 1}, orderedBy, keys...)
	table, err := survey.Compare(t.Context(), s, bench.Runner{MaxTimings: 1, MaxKeySets: 11})
	assert.NilError(t, err)
	return table.Results
}

// The trace is not in time order. Its column "computed" has the key that the template must give.
func TestRowsOfRandomTraces(t *testing.T) {
	home := func(key string) uint32 { return partition.Murmur2([]byte(key)) % partitions }
	type record struct{ customer, key string }
	records := rapid.Custom(func(r *rapid.T) [3]int {
		return [3]int{rapid.IntRange(0, 30).Draw(r, "second"), rapid.IntRange(0, 99).Draw(r, "customer"), rapid.IntRange(0, 99).Draw(r, "order")}
	})
	for seed := range 6 {
		n, rate := 2+seed, float64(seed%2*30)
		text := "time,customer,order,computed\n"
		var all []record
		moved, homes := map[string]bool{}, map[string]map[uint32]bool{}
		for _, row := range rapid.SliceOfN(records, 200, 200).Example(seed) {
			r := record{fmt.Sprint("c", row[1]), fmt.Sprintf("c%d/%d", row[1], row[2]%n)}
			text += fmt.Sprintf("%d,%s,%d,%s\n", 1_700_000_000+row[0], r.customer, row[2], r.key)
			all = append(all, r)
			moved[r.customer] = moved[r.customer] || home(r.key) != home(r.customer)
			if homes[r.customer] == nil {
				homes[r.customer] = map[uint32]bool{}
			}
			homes[r.customer][home(r.key)] = true
		}
		var wantSplit, wantMoved float64
		for _, r := range all {
			if len(homes[r.customer]) > 1 {
				wantSplit += 1 / float64(len(all))
			}
			if moved[r.customer] {
				wantMoved += 1 / float64(len(all))
			}
		}

		rows := compareKeys(t, cmdtest.File(t, "a.csv", text), rate, "", "customer", fmt.Sprintf("{customer}/{order%%%d}", n), "computed")
		today, derived := rows[0], rows[1]
		assert.Check(t, today.SplitShare == 0 && !today.SplitsAnyKey && *today.RecordsMovedShare == 0 && today.ReorderedShare == 0)
		assert.Check(t, scalar.EqualWithinAbs(derived.SplitShare, wantSplit, 1e-6) && derived.SplitsAnyKey, "%g, not %g", derived.SplitShare, wantSplit)
		assert.Check(t, scalar.EqualWithinAbs(*derived.RecordsMovedShare, wantMoved, 1e-6), "%g, not %g", *derived.RecordsMovedShare, wantMoved)
		assert.Check(t, derived.ReorderedShare > 0 && derived.Switch.BacklogSeconds == today.Switch.BacklogSeconds)
		assert.DeepEqual(t, derived.Summary, rows[2].Summary)

		// The customer keeps the order of each computed key, which a mix-up of the rows would lose.
		coarse := compareKeys(t, cmdtest.File(t, "a.csv", text), rate, "computed", "customer")[0]
		assert.Check(t, coarse.SplitShare == 0 && coarse.ReorderedRecords == 0 && !coarse.SplitsAnyKey)
	}
}

func TestBacklogOfTodaysKeyIsOvertaken(t *testing.T) {
	// One key gets 30/s, so after a minute, its consumer is 1,200 records behind.
	for path, key := range map[string]string{cmdtest.File(t, "a.csv", "key,count\na,6000\n"): "key", "keys=1": "user"} {
		r := compareKeys(t, path, 30, "", key, "{"+key+"}:{random%100}")[1]
		assert.Check(t, *r.OvertakenRecords == 1200 && r.SplitShare == 1 && r.ReorderedShare > 0, "%s: %+v", path, r.Summary)
		assert.Check(t, scalar.EqualWithinRel(r.Switch.BacklogSeconds, 7200, 1e-6))
	}
}

func TestRowsOfADescription(t *testing.T) {
	var got []string
	for _, orderedBy := range []string{"", "user", setup.NoOrder} {
		var row string
		for _, r := range compareKeys(t, "keys=400,tenants=4", 20, orderedBy, "tenant", "t/{tenant}", "{tenant}:{user%2}", "{user}{time/1h}") {
			row += fmt.Sprintf(" %g/%g", r.SplitShare, *r.RecordsMovedShare)
		}
		got = append(got, strings.TrimSpace(row))
	}
	// Each new key of a tenant stays on its partition with a chance of 1 in 4.
	assert.DeepEqual(t, got, []string{"0/0 0/0.75 1/0.9375 1/1", "0/0 0/0.75 0/0.9375 1/1", "0/0 0/0.75 0/0.9375 0/1"})
}

func TestNullAndEmptyFields(t *testing.T) {
	path := cmdtest.File(t, "a.jsonl", strings.Repeat(`{"user":"ann","cart":"x"}
{"user":"bob","cart":null}
{"user":"","cart":"y"}
{"user":"","cart":null}
{"user":null,"cart":"z"}
`, 2))
	r := compareKeys(t, path, 20, "user", "cart")[0]
	assert.Equal(t, r.SplitShare, 0.2, "only bob has an order that no key keeps")
}

// The trace is so sparse that its window would be widened to all 30 buckets.
func TestSparseBucketsAreNotAveraged(t *testing.T) {
	text := "time,site\n"
	for second := 0; second < 1800; second += 3 {
		text += fmt.Sprintf("%d,a\n", 1_800_000_000+second)
	}
	for _, r := range compareKeys(t, cmdtest.File(t, "a.csv", text), 15, "", "site", "{site}-{time/1m}") {
		assert.Check(t, scalar.EqualWithinAbs(r.Utilisation, 1.5, 0.01), "%s: %g", r.Key, r.Utilisation)
	}
}

func TestOrderUnderAKey(t *testing.T) {
	for rows, want := range map[string]Order{
		"ann,x ann,x bob,x bob,x cy,y": {Repeated: 2},
		"ann,x bob,y ann,y":            {Repeated: 1, Lost: true},
		`ann,\N ann,\N bob,x`:          {Repeated: 1, Lost: true},
		"ann, ann, bob,x":              {Repeated: 1}, // The empty key has a partition.
		`,x ,y \N,x \N,y ann,x`:        {},
	} {
		survey, _ := surveyOf(t, cmdtest.File(t, "a.csv", "user,cart\n"+strings.ReplaceAll(rows, " ", "\n")+"\n"), plan.Demand{}, "user", "cart")
		assert.Equal(t, survey.Keys[0].Order, want, rows)
	}
}

func TestRemaindersAreRealKeys(t *testing.T) {
	var want float64
	for n := range 8 {
		if partition.Murmur2(fmt.Append(nil, n))%partitions != partition.Murmur2(fmt.Append(nil, n%4))%partitions {
			want += 1.0 / 8
		}
	}
	assert.Equal(t, *compareKeys(t, "keys=400", 20, "", "{user%8}", "{user%4}")[1].KeysMovedShare, want)
}

func TestShortBucketsGetAWholeWindow(t *testing.T) {
	assert.Equal(t, compareKeys(t, "keys=4", 100, "", "{user}-{time/10s}")[0].DurationSeconds, 60.0)
}
