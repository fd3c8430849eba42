package bench

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
)

func TestResizesHaveTheSharesOfRuns(t *testing.T) {
	o := Runner{MaxTimings: 1, MaxKeySets: 21}
	for _, in := range sweptInputs(t) {
		t.Run(in.name, func(t *testing.T) {
			in.Changes = nil
			resizes, err := o.Resizes(t.Context(), in.Experiment, 24)
			assert.NilError(t, err)
			assert.Equal(t, len(resizes), 18)
			for _, n := range []int{12, 18, 24} {
				grown := *in.Experiment
				grown.PartitionsToday, grown.Topic.Partitions = 6, n
				list, err := o.Run(t.Context(), &grown)
				assert.NilError(t, err)
				got, want := resizes[n-7], *list[0].KeysMovedShare
				assert.Check(t, got.Partitions == n && scalar.EqualWithinRel(got.KeysMovedShare, want, 1e-9), "%+v, not %v", got, want)
			}
			assert.Check(t, resizes[0].KeysMovedShare > 0.75) // From 6 to 7 partitions, one key in seven stays.
		})
	}
}

func TestResizesWithoutHashedKeys(t *testing.T) {
	e := healthy()
	e.Topic.Client, _ = partition.Lookup("kafka-go")
	resizes, err := Resizes(t.Context(), e, 16)
	assert.Check(t, resizes == nil && err == nil, err)
	_, err = Resizes(t.Context(), healthy(), 0)
	assert.ErrorContains(t, err, "the last count")
}
