package plan

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
)

// Four keys on four partitions are all apart in 24 of 256 cases, and three or more meet in 52.
func TestTypicalPlacementHasTheMedian(t *testing.T) {
	p := inventedKeys(t, Demand{Rate: 100}, 4)
	a := p.typical(keyHash(4))
	assert.Equal(t, len(a.renamed), 4)
	assert.Check(t, scalar.EqualWithinAbs(p.utilisation(a), 0.5, 0.001))
	assert.Check(t, scalar.EqualWithinAbs(p.expectedRate(keyHash(4), a.eachPartition()), 50, 0.1))
	assert.Check(t, scalar.EqualWithinAbs(p.rateAtLeast(keyHash(4), a.eachPartition()), 0.99*50, 0.1))
	assert.Check(t, scalar.EqualWithinAbs(p.utilisation(p.pinned(keyHash(4))), 0.25, 0.001))
	named := p.withNames(&p.source.Traffic, a).Keys
	for key, at := range a.renamed {
		assert.Equal(t, int(p.source.Client.Place(named.Key(key), 4)), at)
	}
	assert.Check(t, p.dependsOnLuck(keyHash(1)) && !p.dependsOnLuck(keyHash(0)) && !p.dependsOnLuck(withoutKeys(4)))
}

func TestLevellingMovesSmallKeys(t *testing.T) {
	p := withRates(t, Demand{}, 40, 30, 20, 4, 3, 2, 1, 0.5) // The partitions have 45, 33.5 and 22.
	for target, want := range map[float64]map[int]int{
		45: {}, 48: {4: 0}, 47.6: {4: 0}, 46.2: {5: 0, 6: 2}, 45.4: {7: 0}, 41: {3: 2}, 44: {6: 2}, 40: {3: 2, 6: 2},
	} {
		a := keyHash(3)
		a.renamed = map[int]int{}
		p.level(a, a.eachPartition(), target, func(key int) bool { return key > 2 })
		assert.DeepEqual(t, a.renamed, want)
	}
	assert.Equal(t, emptiest([]float64{1, 5, 3, 2, 4}, [][]int{nil, {1}, {2}, nil, {4}}), 2)
}

func TestPinsAreTakenOut(t *testing.T) {
	p := withRates(t, Demand{Partitions: 2, Base: deployedTable(Pinned, 2, 1)}, 40, 30)
	for _, a := range []allocation{p.today(), setup(2, 2, 1, route{0, []int{1}})} {
		rest, found := p.withoutPins(a)
		assert.Check(t, found && p.lists(a)(0) && !p.lists(a)(1))
		assert.DeepEqual(t, [][]float64{p.partitionRates(rest)[0], p.partitionRates(a)[0]}, [][]float64{{0, 30}, {0, 70}}, rounding)
	}
	p = withRates(t, Demand{Partitions: 2, Base: deployedTable(Salted, 2, 0, 1)}, 40, 30)
	for _, a := range []allocation{p.today(), keyHash(2)} {
		_, found := p.withoutPins(a)
		assert.Check(t, !found)
	}
}
