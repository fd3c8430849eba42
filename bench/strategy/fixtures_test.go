package strategy

import (
	"cmp"
	"reflect"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/traffictest"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// rounding makes assert.DeepEqual compare all fields, and ignore only the rounding errors of floating point.
var rounding = gocmp.Options{
	gocmp.Comparer(func(a, b float64) bool { return scalar.EqualWithinAbsOrRel(a, b, 1e-9, 1e-9) }),
	gocmp.Exporter(func(reflect.Type) bool { return true }),
}

var keyAt = traffictest.KeyAt

func named(keys ...int) (h HotSelection) {
	for _, key := range keys {
		h.Keys = append(h.Keys, partition.KeyName(string(keyAt(key))))
	}
	return h
}

func above(rate float64) HotSelection { return HotSelection{Above: &Threshold{Rate: rate}} }

func tableOf(key int, partitions ...int) salting.Table {
	return salting.Table{routeOf(keyAt(key), partitions...)}
}

// streamWith describes 100 s in which keyAt(i) has the given rate. Each of n partitions has a consumer of 100/s.
func streamWith(t *testing.T, n int, rates ...float64) StreamInfo {
	info := StreamInfo{
		Topic: partition.Topic{Partitions: n}.WithDefaults(), Keys: new(keytable.Table), Seed: 7,
		Rates: &traffic.Rates{Base: rates, Duration: 100e9}, Throughput: units.Rate{PerSecond: 100},
		Owners: func(n int) []int { return assignor.Rule{Assignor: assignor.Range}.Owners(n, n) },
	}
	info.Unkeyed = routers.DefaultUnkeyed(info.Topic.Client)
	peaks := &traffic.Peaks{Total: floats.Sum(rates), Hashed: func(n int) [][]float64 {
		loads := make([]float64, n)
		for i, rate := range rates {
			loads[i%n] += rate
		}
		return [][]float64{loads}
	}}
	for i, rate := range rates {
		_, err := info.Keys.Add(keyAt(i), 1, 0, 0)
		assert.NilError(t, err)
		peaks.Keys = append(peaks.Keys, traffic.Peak{Key: keyAt(i), Rate: rate, Rates: []float64{rate}})
	}
	slices.SortStableFunc(peaks.Keys, func(a, b traffic.Peak) int { return cmp.Compare(b.Rate, a.Rate) })
	info.Peaks = func() *traffic.Peaks { return peaks }
	return info
}

func builderOf(t *testing.T, s Strategy, info StreamInfo) routers.Builder {
	t.Helper()
	build, err := s.Builder(info)
	assert.NilError(t, err)
	return build
}

// A routing is what a router does with ten seconds of a stream.
type routing struct {
	layout routers.Layout
	slots  [][]int32 // by key and record
}

// route sends records of 100 bytes at the rates of the stream. Key i belongs to tenant i.
func route(t *testing.T, build routers.Builder, info StreamInfo) routing {
	t.Helper()
	router, err := build(info.Keys, info.Topic.Partitions)
	assert.NilError(t, err)
	var b routers.Batch
	for ms := range int64(10_000) {
		for key, rate := range info.Rates.Base {
			if ms*int64(rate)%1000 < int64(rate) {
				b.Time = append(b.Time, ms*1e6)
				b.Key = append(b.Key, int32(key))
				b.Bytes = append(b.Bytes, 100)
			}
		}
	}
	b.Tenant = b.Key
	slots := make([]int32, b.Len())
	router.Route(&b, slots)
	r := routing{routers.LayoutOf(router, info.Topic.Partitions), make([][]int32, info.Keys.Len())}
	for i, key := range b.Key {
		r.slots[key] = append(r.slots[key], slots[i])
	}
	return r
}

// reached lists the slots that each key uses under a strategy.
func reached(t *testing.T, s Strategy, info StreamInfo) (list [][]int32) {
	t.Helper()
	for _, slots := range route(t, builderOf(t, s, info), info).slots {
		slices.Sort(slots)
		list = append(list, slices.Compact(slots))
	}
	return list
}

// assertRoutesAs checks that a strategy gives every record the slot that a router with known parameters does.
func assertRoutesAs(t *testing.T, s Strategy, info StreamInfo, want routers.Builder) {
	t.Helper()
	assert.Check(t, reflect.DeepEqual(route(t, builderOf(t, s, info), info), route(t, want, info)), "%T%+[1]v", s)
}

func sizedFor(t *testing.T, s Sizer, info StreamInfo) Strategy {
	t.Helper()
	sized, err := s.Sized(info)
	assert.NilError(t, err)
	return sized
}

// failure returns the error with which a strategy refuses a stream, or nil.
func failure(s Strategy, info StreamInfo) error {
	build, err := s.Builder(info)
	if err == nil {
		_, err = build(info.Keys, info.Topic.Partitions)
	}
	return err
}
