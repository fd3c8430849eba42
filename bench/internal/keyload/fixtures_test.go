package keyload

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A phase is a key that sends a constant number of records in each of the seconds [from, to).
type phase struct {
	key, tenant    string
	rate, from, to int
}

// traceOf returns the records of some phases.
func traceOf(t *testing.T, phases ...phase) *traffic.Traffic {
	t.Helper()
	var records []traffic.Record
	for _, p := range phases {
		for second := p.from; second < p.to; second++ {
			r := traffic.Record{Key: []byte(p.key), Tenant: p.tenant, Time: time.Unix(int64(1e9+second), 0)}
			records = append(records, slices.Repeat([]traffic.Record{r}, p.rate)...)
		}
	}
	trace, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	return trace
}

// counted returns a trace at its own rate, in windows of a second. Its target rate is 80% of a consumer of [pair].
func counted(t *testing.T, phases ...phase) *Traffic {
	t.Helper()
	in, err := Read(traceOf(t, phases...), partition.Topic{}, Options{Window: time.Second})
	assert.NilError(t, err)
	return New(in.Sample, 1, 80)
}

// split returns the setup in which the named keys go to the first consumer of a [pair], and all other keys to the second.
func (t *Traffic) split(threads int, first ...string) Setup {
	slotsOf := func(key int) []int {
		if slices.Contains(first, string(t.Table.Key(key))) {
			return []int{0}
		}
		return []int{1}
	}
	return Setup{t.Route(slotsOf, Keyless(2).Unkeyed), pair(threads)}
}

// index returns the number by which the traffic knows a key.
func (t *Traffic) index(name string) int {
	for key := range t.Keys {
		if string(t.Table.Key(key)) == name {
			return key
		}
	}
	panic("there is no key " + name)
}
