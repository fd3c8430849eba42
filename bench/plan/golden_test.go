package plan

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// outline returns the exported fields of a value that are not zero, with three significant digits. Each field that holds
// further structs starts a line.
func outline(v reflect.Value, indent string) string {
	switch x := v.Interface().(type) {
	case float64:
		// The factor keeps a value such as 0.8125 from being rounded differently on another processor.
		return fmt.Sprint(units.Round(math.Round(x*1e9)/1e9*(1+1e-6), 3))
	case partition.Name:
		return x.Reveal()
	case time.Time:
		return x.Format(time.TimeOnly)
	case *bench.Result:
		return fmt.Sprintf("(%s: %g records on %d)", x.Label, units.Round(float64(x.Records), 2), x.Partitions)
	}
	var parts []string
	switch v.Kind() {
	case reflect.Pointer:
		return outline(v.Elem(), indent)
	case reflect.Slice, reflect.Array:
		for _, element := range v.Seq2() {
			parts = append(parts, outline(element, indent))
		}
		if text := "[" + strings.Join(parts, "; ") + "]"; len(text) < 100 {
			return text
		}
		return "\n" + indent + "- " + strings.Join(parts, "\n"+indent+"- ")
	case reflect.Struct:
		var nested string
		for field, value := range v.Fields() {
			unsized := field.Name == "Utilisation" && value.Equal(reflect.ValueOf(math.Inf(1)))
			if !field.IsExported() || value.IsZero() || unsized {
				continue
			}
			if text := outline(value, indent+"  "); strings.Contains(text, "=") {
				nested += "\n  " + indent + field.Name + ": " + text
			} else if text != "0" && text != "[]" {
				parts = append(parts, field.Name+"="+text)
			}
		}
		return strings.ReplaceAll(strings.Join(parts, " ")+nested, " \n", "\n")
	}
	return fmt.Sprint(v)
}

// abridge leaves only the first plan of an advice with all its figures, and shortens the long lists.
func abridge(a *Advice) {
	short := func(p *Proposal) *Proposal {
		if p == nil {
			return nil
		}
		return &Proposal{
			Choice: p.Choice, Obstacle: p.Obstacle, Partitions: p.Partitions, Consumers: p.Consumers, Threads: p.Threads,
			Utilisation: p.Utilisation, Cost: p.Cost, Simulation: p.Simulation, Backtest: p.Backtest,
		}
	}
	for i, p := range a.Plans[1:] {
		a.Plans[i+1] = short(p)
	}
	if a.Binding != nil {
		a.Binding.Plan = short(a.Binding.Plan)
	}
	a.Demand, a.Routing = Demand{}, nil
	a.Plans[0].Loads, a.Plans[0].WriteLoads = nil, nil
	e := a.Evidence
	if e == nil {
		return
	}
	e.Hashing, e.Formula = short(e.Hashing), short(e.Formula)
	e.Resizes = e.Resizes[len(e.Resizes)-1:]
	e.BeforeGrowth = short(e.BeforeGrowth)
	e.Start, e.OtherRates = nil, nil // TestEvidenceHasTheFiguresOfThePlan holds these against the first plan.
	e.Keys.Largest, e.PlannedKeys = e.Keys.Largest[:1], Skew{}
	if e.Loads != nil {
		last := len(e.Loads.Cells[0]) - 1
		e.Loads.Cells = [][]metrics.TimelineCell{e.Loads.Cells[0][last:]}
	}
	if e.Tenants != nil {
		e.Tenants.ByUser.Plan = short(e.Tenants.ByUser.Plan)
		e.Tenants.ByTenant.Plan = short(e.Tenants.ByTenant.Plan)
	}
}

// The other tests show that each step is right. These files show how a change affects whole answers.
func TestWholeAdvice(t *testing.T) {
	skewed := zipfKeys(t, 40) // The largest key has 19%.
	calm := []float64{1.1, 1.3, 0.7, 0.9, 0.5}
	recorded := singly(byMinute(t, calm, calm, append(calm, 6.1), calm, calm, calm))
	described := &traffic.Traffic{Users: traffic.Population{Count: 30, Top: 0.13}}
	for name, c := range map[string]struct {
		input  *traffic.Traffic
		d      Demand
		review bool
	}{
		"healthy":       {skewed, Demand{PeakRate: 37, Partitions: 4}, true},
		"overloaded":    {skewed, Demand{PeakRate: 310, Partitions: 3, Consumers: 2, MaxPartitions: 24}, true},
		"hot-key":       {skewed, Demand{PeakRate: 710, Partitions: 12, MaxPartitions: 24, AllowReorder: true}, true},
		"refused":       {skewed, Demand{PeakRate: 710, MaxPartitions: 24}, true},
		"too-slow":      {skewed, Demand{PeakRate: 170, MaxPartitions: 6, LatencyP99Seconds: 0.02}, true},
		"threads":       {skewed, Demand{PeakRate: 310, Partitions: 2, MaxPartitions: 12, PerThread: true, PartitionRate: perSecond(230)}, false},
		"small-group":   {skewed, Demand{PeakRate: 370, MaxConsumers: 5, MaxPartitions: 30}, false},
		"trace":         {recorded, Demand{ConsumerRate: 5.3, Partitions: 4, MaxPartitions: 8, AllowReorder: true}, true},
		"trace-refused": {recorded, Demand{ConsumerRate: 5.3, MaxPartitions: 6}, true},
		"described":     {described, Demand{PeakRate: 170, MaxPartitions: 12, GrowthPerYear: 0.4, HorizonYears: 2, PartitionRate: perSecond(170)}, true},
		"tenants":       {withTenants(t), Demand{PeakRate: 97, Partitions: 2, MaxPartitions: 8, Choice: PerTenant}, true},
	} {
		t.Run(name, func(t *testing.T) {
			a, err := plannerOf(t, c.d, c.input).advise(t.Context(), c.review)
			assert.NilError(t, err)
			abridge(a)
			golden.Assert(t, name+outline(reflect.ValueOf(a), "")+"\n", name+".golden")
		})
	}
}

// figuresOf returns the ranking of every remedy, with all rates relative to the peak.
func figuresOf(t *testing.T, p *planner) (text string) {
	for _, choice := range p.choices() {
		if c := p.cheapest(t.Context(), choice, math.Inf(1)); c != nil && !c.isIdle() {
			figures := []float64{c.utilisation, c.written, c.risk, c.cost, counter{p.space}.capacityOf(c, c.partitions) / p.traffic.PeakRate()}
			text += fmt.Sprintf("  %-11s %-14s %s\n", choice, sizeOf(c), outline(reflect.ValueOf(figures), ""))
		}
	}
	return text
}

// zipfKeys returns keys with the weights 1/1.37, 1/2.37 and so on.
func zipfKeys(t *testing.T, keys int) *traffic.Traffic {
	var weights []float64
	for rank := range keys {
		weights = append(weights, 1/(float64(rank)+1.37))
	}
	return keysWith(t, weights...)
}

func TestRankingUnderLimits(t *testing.T) {
	text, input := "partitions / consumers × threads [utilisation; of the write limit; risk; cost; carried rate / peak]\n", zipfKeys(t, 25)
	for _, d := range []Demand{
		{PeakRate: 130},
		{PeakRate: 130, Consumers: 1},
		{PeakRate: 70, MaxConsumers: 1},
		{PeakRate: 290, Consumers: 5},
		{PeakRate: 290, MaxConsumers: 4, MaxPartitions: 60},
		{PeakRate: 330, MaxConsumers: 4, MaxPartitions: 60},
		{PeakRate: 330, MaxConsumers: 30},
		{PeakRate: 410, PerThread: true, MaxThreads: 5},
		{PeakRate: 410, PerThread: true, To: 5},
		{PeakRate: 170, OutageSeconds: 3, DrainSeconds: 4},
		{PeakRate: 4300, PerThread: true, MaxPartitions: 200},
		{PeakRate: 290, PartitionRate: perSecond(83)},
		{PeakRate: 290, Partitions: 1, MaxPartitions: 20, PerThread: true},
		{PeakRate: 410, Partitions: 5, Consumers: 2, MaxPartitions: 40, PerThread: true, Threads: 2, MaxThreads: 3},
		{PeakRate: 730, Partitions: 6, MaxPartitions: 48, PartitionRate: perSecond(83)},
		{PeakRate: 290, Partitions: 6, Consumers: 2, MaxPartitions: 24, PerThread: true, Threads: 2, Base: deployedTable(Salted, 6, 0, 3)},
	} {
		shown := d
		if d.Base != nil {
			shown.Base = &Deployment{Remedy: d.Base.Remedy}
		}
		text += "\n" + strings.Join(strings.Fields(outline(reflect.ValueOf(shown), "")), " ") + "\n" + figuresOf(t, plannerOf(t, d, input))
	}
	golden.Assert(t, text, "ranking.golden")
}

// Only the ratio of the traffic to the capacity matters, also for rates far below 1/s, and in bytes.
func TestRankingHasNoUnit(t *testing.T) {
	described := &traffic.Traffic{Users: traffic.Population{Count: 1200, Top: 0.1}}
	for input, d := range map[*traffic.Traffic]Demand{
		zipfKeys(t, 230): {Partitions: 2, MaxPartitions: 24, PerThread: true, MaxThreads: 2}, described: {Partitions: 5, MaxPartitions: 5},
	} {
		figures := func(by placement.Weight, unit float64) string {
			d.By, d.PeakRate, d.ConsumerRate = by, 370*unit, 100*unit
			d.PartitionRate = units.Rate{PerSecond: 170 * unit, Bytes: by == placement.Bytes}
			return figuresOf(t, plannerOf(t, d, input))
		}
		want := figures(placement.Records, 1)
		assert.Equal(t, figures(placement.Bytes, 1000), want)
		// The overflow router has a lower budget for so few records.
		overflow := regexp.MustCompile("overflow.*")
		assert.Equal(t, overflow.ReplaceAllString(figures(placement.Records, 1e-4), ""), overflow.ReplaceAllString(want, ""))
	}
}

func TestDateOfATraceDoesNotMatter(t *testing.T) {
	review := func(start time.Duration) string {
		input := singly(byMinute(t, []float64{1, 2}, []float64{1, 2, 4}, []float64{1, 2}))
		for i := range input.Trace {
			input.Trace[i].Time += int64(start)
		}
		a, err := plannerOf(t, Demand{ConsumerRate: 3, Partitions: 4, MaxPartitions: 4, AllowReorder: true}, input).advise(t.Context(), true)
		assert.NilError(t, err)
		abridge(a)
		return outline(reflect.ValueOf(a), "")
	}
	assert.Equal(t, review(60_000*24*time.Hour), review(0))
}
