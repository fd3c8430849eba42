package simulatecmd

import (
	"io"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

func newRequest(path, stdin string) *Request {
	r := &input.Reader{Stdin: strings.NewReader(stdin), Console: ui.NewConsole(io.Discard, "")}
	return &Request{Question: demand.Question{Source: r, Path: path}}
}

const tenPerSecond = "{name: s, workload: {duration: 1s, rate: 10/s, users: {count: 3}}, consumers: {service: {rate: 50/s}}}"

func TestRateOfAScenario(t *testing.T) {
	for _, c := range []struct {
		demand plan.Demand
		set    []string
		want   float64
	}{
		{want: 10},
		{demand: plan.Demand{Rate: 30}, want: 30},
		{demand: plan.Demand{GrowthPerYear: 1, HorizonYears: 2}, want: 40},
		{demand: plan.Demand{Rate: 30}, set: []string{"workload.rate=60/s"}, want: 60},
	} {
		o := newRequest("-", tenPerSecond)
		o.Demand = c.demand
		o.Set = c.set
		loaded, err := o.load(t.Context())
		assert.NilError(t, err)
		got := loaded[0].Cases()[0].Traffic.Rate
		assert.Check(t, scalar.EqualWithinRel(got, c.want, 1e-12), "%+v: got %g", c, got)
	}
}

func TestSetTakesPrecedenceOverATrafficFlag(t *testing.T) {
	for want, set := range map[int][]string{5: nil, 6: {"consumers.count=6"}} {
		o := newRequest("-", tenPerSecond)
		o.Demand.Consumers = 5
		o.Set = set
		loaded, err := o.load(t.Context())
		assert.NilError(t, err)
		assert.Equal(t, loaded[0].Consumers.Count, want)
	}
}

func TestKeysGetTheStandardStrategies(t *testing.T) {
	o := newRequest("-", "key,count\na,30\nb,20\nc,10\n")
	o.SetsTraffic = true
	o.Demand = plan.Demand{Rate: 10, ConsumerRate: 50}
	loaded, err := o.load(t.Context())
	assert.NilError(t, err)
	assert.Assert(t, o.Standard && len(loaded[0].Strategies) > 1)
	assert.DeepEqual(t, o.Partitions, []int{input.DefaultPartitions})
}

func TestDurationOfADescription(t *testing.T) {
	durations := map[string]time.Duration{"uniform,keys=3": time.Minute, "uniform,keys=3,records=50": 5 * time.Second}
	for path, want := range durations {
		var o Generation
		o.Request = *newRequest(path, "")
		o.Demand.Rate = 10
		loaded, err := o.loadWorkload(t.Context())
		assert.NilError(t, err)
		assert.Equal(t, loaded[0].Cases()[0].Traffic.Duration, want)
	}
}
