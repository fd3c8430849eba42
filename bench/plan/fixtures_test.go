package plan

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/traffictest"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

// The tests inside the package check each step of the planner on traffic that is small enough to calculate by hand.
// The tests outside it compare whole plans with simulations and with the real partitioners.

// rounding makes assert.DeepEqual compare all fields, and ignore only the rounding errors of floating point.
var rounding = gocmp.Options{
	gocmp.Comparer(func(a, b float64) bool { return scalar.EqualWithinAbsOrRel(a, b, 1e-9, 1e-9) }),
	gocmp.Exporter(func(reflect.Type) bool { return true }),
}

var (
	keyAt    = traffictest.KeyAt
	byMinute = traffictest.ByMinute
)

func nameAt(i int) partition.Name { return partition.KeyName(string(keyAt(i))) }

// An entry is a line of a list of keys.
type entry struct {
	key            []byte
	records, bytes int64
	tenant         string
}

func listOf(t *testing.T, entries ...entry) *traffic.Traffic {
	t.Helper()
	counter := traffic.NewCounter()
	for _, e := range entries {
		assert.NilError(t, counter.Add(e.key, e.records, e.bytes, e.tenant))
	}
	return &traffic.Traffic{Keys: counter.Table()}
}

// keysWith returns traffic in which keyAt(i) has the given weight. The counts are so high that they have no noise.
func keysWith(t *testing.T, weights ...float64) *traffic.Traffic {
	var entries []entry
	for i, weight := range weights {
		entries = append(entries, entry{key: keyAt(i), records: int64(weight * 1e9)})
	}
	return listOf(t, entries...)
}

// singly spaces the records of each row of byMinute evenly over their minute.
func singly(counts *traffic.Traffic) *traffic.Traffic {
	records := &traffic.Traffic{Keys: counts.Keys}
	for _, row := range counts.Trace {
		for i := range row.Records {
			records.Trace = append(records.Trace, traffic.Row{Time: row.Time + i*60e9/row.Records, Key: row.Key, Records: 1})
		}
	}
	return records
}

// withBurst has ten minutes in which two keys send 1/s and 3/s. Both double in the second minute, and another key sends
// 5/s in the third. So the busiest window has 9/s, and the next one 8/s.
func withBurst(t *testing.T) *traffic.Traffic {
	minutes := slices.Repeat([][]float64{{1, 3}}, 10)
	minutes[1] = []float64{2, 6}
	minutes[2] = []float64{1, 3, 5}
	return byMinute(t, minutes...)
}

func topicWith(t *testing.T, client string) partition.Topic {
	c, err := partition.Lookup(client)
	assert.NilError(t, err)
	return partition.Topic{Client: c}
}

// plannerOn returns a planner with brief simulations. By default, its consumers process 100/s.
func plannerOn(t *testing.T, topic partition.Topic, d Demand, input *traffic.Traffic) *planner {
	t.Helper()
	d.ConsumerRate = cmp.Or(d.ConsumerRate, 100)
	d.MaxSimulatedRecords = cmp.Or(d.MaxSimulatedRecords, BriefRun)
	p, err := newPlanner(input, topic, d)
	assert.NilError(t, err)
	return p
}

// plannerOf is like plannerOn for the Java client.
func plannerOf(t *testing.T, d Demand, input *traffic.Traffic) *planner {
	t.Helper()
	return plannerOn(t, partition.Topic{}, d, input)
}

// withRates returns a planner for keys that have these rates, and take the partitions in turn.
func withRates(t *testing.T, d Demand, rates ...float64) *planner {
	t.Helper()
	d.PeakRate = floats.Sum(rates)
	return plannerOf(t, d, keysWith(t, rates...))
}

// evenLoad returns a planner for perfectly even load: all records but one have no key.
func evenLoad(t *testing.T, d Demand) *planner {
	t.Helper()
	return plannerOf(t, d, listOf(t, entry{records: 1e14}, entry{key: keyAt(0), records: 1}))
}

// oneKey returns a planner for one key on partition 0. The rest of d.Rate is perfectly even.
func oneKey(t *testing.T, d Demand, rate float64) *planner {
	t.Helper()
	return plannerOf(t, d, listOf(t, entry{key: keyAt(0), records: int64(rate * 1e9)}, entry{records: int64((d.PeakRate - rate) * 1e9)}))
}

// generatedKeys returns a planner for a description of equally busy keys.
func generatedKeys(t *testing.T, d Demand, keys int) *planner {
	t.Helper()
	return plannerOf(t, d, &traffic.Traffic{Users: traffic.Population{Count: keys}})
}

// setup returns an allocation that hashes all keys but those of the table.
func setup(partitions, consumers, threads int, table ...route) allocation {
	a := keyHash(partitions).resized(consumers)
	a.threads = threads
	a.table = table
	return a
}

// tableOf returns an allocation with the table of a remedy for its group.
func tableOf(p *planner, choice Choice, a allocation) *allocation {
	return new(p.withTable(a, p.fittingFor(choice, a)))
}

func shareGroup(partitions, membersEach int) allocation {
	a := setup(partitions, partitions, membersEach)
	a.shared = true
	return a
}

func withoutKeys(partitions int) allocation {
	a := keyHash(partitions)
	a.keyless = true
	return a
}

// deployedTable returns a deployed routing that sends keyAt(0) to some of n partitions.
func deployedTable(remedy Choice, n int, partitions ...int) *Deployment {
	routing := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: n}
	if partitions != nil {
		routing.Table = salting.Table{{KeyText: partition.TextOf(string(keyAt(0))), Partitions: partitions}}
	}
	return &Deployment{Remedy: remedy, Routing: routing}
}

// sizeOf returns "partitions / consumers × threads".
func sizeOf(c *candidate) string {
	if c == nil {
		return "none"
	}
	return fmt.Sprintf("%d / %d × %d", c.partitions, c.members(), c.threadsEach())
}

func remedyWith(p *planner, choice Choice, a allocation) *remedy {
	return &remedy{choice: choice, candidate: p.judge(choice, a), ceiling: p.ceiling, simulated: new(bench.Result)}
}

func adviceOf(t *testing.T, p *planner) *Advice {
	t.Helper()
	a, err := p.advise(t.Context(), false)
	assert.NilError(t, err)
	return a
}

func perSecond(rate float64) units.Rate { return units.Rate{PerSecond: rate} }

// fieldOf returns the fields that an error blames.
func fieldOf(err error) string {
	if invalid, ok := errors.AsType[*finding.FieldError](err); ok {
		return strings.TrimSpace(invalid.Field + " " + invalid.Other)
	}
	if err != nil {
		return err.Error()
	}
	return ""
}
