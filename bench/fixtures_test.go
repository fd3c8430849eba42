package bench

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// rounding makes assert.DeepEqual compare all fields, and ignore only the rounding errors of floating point.
var rounding = gocmp.Options{
	gocmp.Comparer(func(a, b float64) bool { return scalar.EqualWithinAbsOrRel(a, b, 1e-9, 1e-9) }),
	gocmp.Exporter(func(reflect.Type) bool { return true }),
}

// A burst is a number of records of one key that are sent at once. The empty key stands for the null key.
type burst struct {
	seconds     float64
	key, tenant string
	records     int
	bytes       int64 // of each
}

// scripted replays bursts for 10 s. A key such as "b1" goes to the partition of its last digit. Each partition has an ideal
// queue that takes exactly 0.1 s for a record, so that every figure can be calculated by hand.
func scripted(t *testing.T, partitions int, bursts ...burst) *Experiment {
	t.Helper()
	last := bursts[0] // A run cannot be longer than its trace, so one more record comes after the end.
	last.seconds, last.records = 20, 1
	var records []traffic.Record
	for _, b := range append(bursts, last) {
		r := traffic.Record{Key: append([]byte(nil), b.key...), Tenant: b.tenant, Bytes: b.bytes, Time: time.Unix(1, int64(b.seconds*1e9))}
		records = append(records, slices.Repeat([]traffic.Record{r}, b.records)...)
	}
	load, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	load.Duration = 10 * time.Second
	lastDigit := partition.FromFunc("last digit", func(key []byte, n int) int { return int(key[len(key)-1]-'0') % n })
	return &Experiment{
		Traffic: load, Topic: partition.Topic{Client: lastDigit, Partitions: partitions},
		Group: Group{IdealQueues: true, Service: sim.Service{Rate: 10, Distribution: sim.Constant}},
	}
}

// healthy has four Kafka consumers at 50%.
func healthy(strategies ...strategy.Strategy) *Experiment {
	return &Experiment{
		Traffic: &traffic.Traffic{Duration: 10 * time.Second, Rate: 200, Users: traffic.Population{Count: 1000}},
		Topic:   partition.Topic{Partitions: 4}, Group: Group{Service: sim.Service{Rate: 100}},
		Kafka: sim.DefaultKafka(sim.Eager), Strategies: strategies, Seed: 1,
	}
}

// clockwork is like healthy without any chance: records arrive at equal steps, and take the ideal queues in turn.
func clockwork() *Experiment {
	e := healthy(&strategy.RoundRobin{})
	e.Traffic.Arrivals = traffic.Constant{}
	e.Group.Service.Distribution = sim.Constant
	e.Group.IdealQueues = true
	return e
}

// crowded overloads its consumers with traffic that has every column. The first of 10 tenants sends half of the records.
func crowded(strategies ...strategy.Strategy) *Experiment {
	e := healthy(strategies...)
	e.Traffic = &traffic.Traffic{
		Duration: 10 * time.Second, Rate: 200, Users: traffic.Population{Count: 100}, Producers: 3, NullShare: 0.05,
		Tenants: traffic.Population{Count: 10, Distribution: traffic.HotSet{Keys: 10, Records: 50}},
		Hot:     []traffic.HotKey{{Key: "user-7", Rate: 60, From: 2 * time.Second, To: 7 * time.Second}},
		Sizes:   traffic.UniformSizes{Min: 10, Max: 2000},
	}
	e.Group.Service.Rate = 40
	e.Kafka.ProducerMetadataAge, e.Kafka.ConsumerMetadataAge = 0, 0
	e.Kafka.Heartbeat, e.Kafka.ResetLatest = 100e6, false
	return e
}

// results runs under the generated names, so that a test can tell where a key is. names_test.go has the medians.
func results(t *testing.T, experiments ...*Experiment) []*Result {
	t.Helper()
	list, err := Runner{MaxTimings: 1, KeepNames: true}.Run(t.Context(), experiments...)
	assert.NilError(t, err)
	return list
}

func result(t *testing.T, e *Experiment) *Result {
	t.Helper()
	r := results(t, e)[0]
	// Every scripted trace is shorter than a minute, and many have only one key.
	r.Findings = finding.Merge(slices.DeleteFunc(r.Findings, func(f finding.Finding) bool {
		return f.Code == finding.ShortTrace || f.Code == finding.SuspectKey
	}))
	return r
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.MarshalIndent(v, "", " ")
	assert.NilError(t, err)
	return string(text)
}

func perSecond(rate float64) units.Rate { return units.Rate{PerSecond: rate} }

func above(rate float64) strategy.HotSelection {
	return strategy.HotSelection{Above: &strategy.Threshold{Rate: rate}}
}

func tenantNames(names ...string) (list []partition.Name) {
	for _, name := range names {
		list = append(list, partition.TenantName(name))
	}
	return list
}
