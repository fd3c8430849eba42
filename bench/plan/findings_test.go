package plan

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestRisksOfAPlan(t *testing.T) {
	risks := func(p *planner, a allocation, plan Proposal) []finding.Finding {
		if p.demand.Partitions > 0 {
			p.rollout.addSwitch(&plan, a, nil)
		}
		return warner{p.describer}.risks(remedyWith(p, Today, a), &plan)
	}
	p := withRates(t, Demand{Partitions: 2, Consumers: 5, Utilisation: 1}, 90, 10)
	assert.Check(t, risks(p, keyHash(2), Proposal{Consumers: 5, HottestRate: 10_000}) == nil)
	assert.DeepEqual(t, risks(p, keyHash(2), Proposal{Consumers: 2}),
		[]finding.Finding{{Code: finding.GroupTooLarge, Count: 3, Total: 5}}, rounding)
	p.demand.Consumers = 0
	assert.DeepEqual(t, risks(p, keyHash(2), Proposal{HottestRate: 12_500}),
		[]finding.Finding{{Code: finding.UnknownSize, Value: 12_500, Limit: 800}}, rounding)
	assert.DeepEqual(t, risks(withRates(t, Demand{Partitions: 2}, 90, 10), keyHash(2), Proposal{}),
		[]finding.Finding{{Code: finding.AboveLimit, Value: 0.9, Limit: 0.8}}, rounding)
	moved := setup(2, 2, 1, route{0, []int{1}})
	assert.DeepEqual(t, risks(p, moved, Proposal{}), []finding.Finding{{Code: finding.PlanMovesKeys, Value: 0.9}}, rounding)
	assert.Check(t, risks(p, withoutKeys(2), Proposal{}) == nil)
	assert.Check(t, finding.Has(risks(withRates(t, Demand{Partitions: 1}, 90), keyHash(4), Proposal{}), finding.AddsPartitions))
	assert.Check(t, risks(withRates(t, Demand{Partitions: 2, Unordered: true, RecordBytes: 1, Utilisation: 1}, 90), moved, Proposal{HottestRate: 1e5}) == nil)

	p = plannerOf(t, Demand{ConsumerRate: 10}, withBurst(t))
	assert.DeepEqual(t, risks(p, keyHash(3), Proposal{}),
		[]finding.Finding{{Code: finding.HotKeysChange, Name: nameAt(2), Value: 0.5, Subject: "overflow"}}, rounding)
	assert.Check(t, risks(p, withoutKeys(3), Proposal{}) == nil && risks(p, p.withOverflow(keyHash(3)), Proposal{}) == nil)
	p.demand.Compacted = true
	assert.Equal(t, risks(p, keyHash(3), Proposal{})[0].Subject, "")
	// A table can list a key of 5% of a consumer, but hardly a smaller one.
	assert.Check(t, plannerOf(t, Demand{ConsumerRate: 90}, withBurst(t)).traffic.HotKeysChange(90) != nil)
	assert.Check(t, plannerOf(t, Demand{ConsumerRate: 110}, withBurst(t)).traffic.HotKeysChange(110) == nil)
}

func TestRisksOfAReplay(t *testing.T) {
	overload := finding.Finding{Code: finding.TemporaryOverload, Duration: time.Minute}
	for step, want := range map[time.Duration][]finding.Finding{
		400 * time.Millisecond: {overload},
		600 * time.Millisecond: {overload, {Code: finding.HiddenBursts, Duration: 600 * time.Millisecond}},
		2 * time.Second:        {{Code: finding.HiddenBursts, Duration: 2 * time.Second}},
	} {
		input := singly(byMinute(t, []float64{5}, []float64{5}))
		for i := range input.Trace {
			input.Trace[i].Time -= input.Trace[i].Time % int64(step)
		}
		p := plannerOf(t, Demand{}, input)
		r := remedyWith(p, Partitions, keyHash(2))
		r.simulated.Findings = []finding.Finding{{Code: finding.TemporaryOverload}}
		assert.DeepEqual(t, warner{p.describer}.risks(r, new(Proposal)), want, rounding)
	}
	p := plannerOf(t, Demand{}, singly(byMinute(t, []float64{1}, []float64{1})))
	assert.Check(t, warner{p.describer}.risks(remedyWith(p, Partitions, keyHash(2)), new(Proposal)) == nil) // No two records share their second.
}

func TestSuspectKeys(t *testing.T) {
	assert.DeepEqual(t, warner{withRates(t, Demand{}, 91, 9).describer}.keyMistakes(),
		[]finding.Finding{{Code: finding.SuspectKey, Name: nameAt(0), Value: 0.91, Subject: "no-key"}}, rounding)
	assert.Equal(t, warner{withRates(t, Demand{Compacted: true}, 91).describer}.keyMistakes()[0].Subject, "")
	assert.Check(t, warner{withRates(t, Demand{}, 89, 11).describer}.keyMistakes() == nil && warner{withRates(t, Demand{}, 7).describer}.keyMistakes() == nil)
	for key, want := range map[string]int{"": 1, "a": 0} {
		input := listOf(t, entry{key: []byte(key), records: 60}, entry{key: keyAt(0), records: 40})
		assert.Equal(t, len(warner{plannerOf(t, Demand{PeakRate: 100}, input).describer}.keyMistakes()), want)
	}
	calm, burst := []float64{5, 5}, []float64{5, 5, 190}
	assert.Check(t, warner{plannerOf(t, Demand{}, byMinute(t, calm, calm, burst, calm, calm, calm)).describer}.keyMistakes() == nil, "a burst is no mistake")
	assert.Equal(t, len(warner{plannerOf(t, Demand{}, byMinute(t, burst, burst, burst)).describer}.keyMistakes()), 1)
}

func TestDoubtsAboutTheRates(t *testing.T) {
	doubts := func(d Demand, input *traffic.Traffic) []finding.Finding {
		return doubter{plannerOf(t, d, input).model}.doubts(d.Choice)
	}
	// Ten partitions and 2,500 records give an error of √(9/2500). An error of 2% takes 22,500 records.
	small := listOf(t, entry{key: keyAt(0), records: 2500})
	assert.DeepEqual(t, doubts(Demand{PeakRate: 800}, small),
		[]finding.Finding{{Code: finding.NoisyPlan, Count: 2500, Total: 30_000, Value: 0.06}}, rounding)
	assert.Check(t, doubts(Demand{PeakRate: 560}, small) == nil)
	assert.DeepEqual(t, doubts(Demand{WindowSeconds: 600}, withBurst(t)),
		[]finding.Finding{{Code: finding.ShortTrace, Duration: 10 * time.Minute}}, rounding)
	assert.Check(t, doubts(Demand{}, bucketed(t, 60)) == nil)
	assert.DeepEqual(t, doubts(Demand{}, bucketed(t, 300)),
		[]finding.Finding{{Code: finding.HiddenBursts, Duration: 5 * time.Minute}}, rounding)
	assert.DeepEqual(t, doubts(Demand{Choice: PerTenant}, bucketed(t, 60)), []finding.Finding{{Code: finding.HiddenBursts}}, rounding)
	sparse := withBurst(t)
	sparse.Findings = []finding.Finding{{Code: finding.SparseRecords}}
	assert.DeepEqual(t, doubts(Demand{}, sparse), []finding.Finding{{Code: finding.SparseRecords, Severity: finding.Blocker}}, rounding)
	assert.Check(t, doubts(Demand{PeakRate: 9}, sparse) == nil)
}

func TestSampledScanMustBeLargeEnough(t *testing.T) {
	// The scan has read one in 10 of 100,000 records, and is as precise as one in 20. That is enough for 5 partitions.
	blockers := func(d Demand, partitions int) []finding.Finding {
		input := listOf(t, entry{keyAt(0), 100_000, 1e6, ""})
		input.Findings = []finding.Finding{{Code: finding.SampledRecords, Count: 10, Total: 20}}
		d.PeakRate, d.ConsumerRate = 1000, 1000
		list := doubter{plannerOf(t, d, input).model}.inputFindings(&Proposal{Partitions: partitions})
		return slices.DeleteFunc(list, func(f finding.Finding) bool { return f.Severity != finding.Blocker })
	}
	assert.Check(t, len(blockers(Demand{}, 5)) == 0 && len(blockers(Demand{Partitions: 12}, 12)) == 0)
	assert.DeepEqual(t, blockers(Demand{}, 12),
		[]finding.Finding{{Code: finding.NoisyPlan, Severity: finding.Blocker, Count: 10_000, Total: 48_000}}, rounding)
	assert.Equal(t, blockers(Demand{}, 13)[0].Total, int64(0))
	assert.Equal(t, blockers(Demand{By: placement.Bytes}, 5)[0].Variant, finding.InBytes)
}

func TestSharedKeysBlockPools(t *testing.T) {
	for _, c := range []struct {
		key     []byte
		records int64
		blocked bool
	}{{keyAt(0), 100, true}, {nil, 11, true}, {nil, 10, false}} {
		input := listOf(t, entry{c.key, 500, 0, "a"}, entry{c.key, c.records, 0, "b"}, entry{keyAt(1), 500, 0, "b"})
		p := plannerOf(t, Demand{PeakRate: 10}, input)
		f, _ := finding.Find(doubter{p.model}.inputFindings(&Proposal{Choice: PerTenant}), finding.SharedKeys)
		assert.DeepEqual(t, []bool{f.Severity == finding.Blocker, !p.keepsOrder(PerTenant)}, []bool{c.blocked, c.blocked})
		assert.Check(t, p.keepsOrder(Pinned) && !finding.Blocked(doubter{p.model}.inputFindings(new(Proposal))))
	}
}
