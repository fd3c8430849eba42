package plan

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench"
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
		return fmt.Sprint(units.Round(scalar.Round(x, 9)*(1+1e-6), 3))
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
	case reflect.Slice:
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
			if !field.IsExported() || value.IsZero() {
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
	if e.Timeline != nil {
		e.Timeline.Steps = e.Timeline.Steps[:1]
	}
	if e.Tenants != nil {
		e.Tenants.ByUser.Plan = short(e.Tenants.ByUser.Plan)
		e.Tenants.ByTenant.Plan = short(e.Tenants.ByTenant.Plan)
	}
}

// The other tests show that each step is right. These files show how a change affects whole answers.
func TestWholeAdvice(t *testing.T) {
	var weights []float64
	for rank := range 40 {
		weights = append(weights, 1/(float64(rank)+1.37))
	}
	skewed := keysWith(t, weights...) // The largest key has 19%.
	calm := []float64{1.1, 1.3, 0.7, 0.9, 0.5}
	recorded := singly(byMinute(t, calm, calm, append(calm, 6.1), calm, calm, calm))
	described := &traffic.Traffic{Users: traffic.Population{Count: 30, Top: 0.13}}
	for name, c := range map[string]struct {
		input  *traffic.Traffic
		d      Demand
		review bool
	}{
		"healthy":       {skewed, Demand{Rate: 37, Partitions: 4}, true},
		"overloaded":    {skewed, Demand{Rate: 310, Partitions: 3, Consumers: 2, MaxPartitions: 24}, true},
		"hot-key":       {skewed, Demand{Rate: 710, Partitions: 12, MaxPartitions: 24, AllowReorder: true}, true},
		"refused":       {skewed, Demand{Rate: 710, MaxPartitions: 24}, true},
		"too-slow":      {skewed, Demand{Rate: 170, MaxPartitions: 6, LatencyP99Seconds: 0.02}, true},
		"threads":       {skewed, Demand{Rate: 310, Partitions: 2, MaxPartitions: 12, PerThread: true, PartitionRate: perSecond(230)}, false},
		"small-group":   {skewed, Demand{Rate: 370, MaxConsumers: 5, MaxPartitions: 30}, false},
		"trace":         {recorded, Demand{ConsumerRate: 5.3, Partitions: 4, MaxPartitions: 8, AllowReorder: true}, true},
		"trace-refused": {recorded, Demand{ConsumerRate: 5.3, MaxPartitions: 6}, true},
		"described":     {described, Demand{Rate: 170, MaxPartitions: 12, GrowthPerYear: 0.4, HorizonYears: 2, PartitionRate: perSecond(170)}, true},
		"tenants":       {withTenants(t), Demand{Rate: 97, Partitions: 2, MaxPartitions: 8, Choice: PerTenant}, true},
	} {
		t.Run(name, func(t *testing.T) {
			a, err := plannerOf(t, c.d, c.input).advise(t.Context(), c.review)
			assert.NilError(t, err)
			abridge(a)
			golden.Assert(t, name+outline(reflect.ValueOf(a), "")+"\n", name+".golden")
		})
	}
}
