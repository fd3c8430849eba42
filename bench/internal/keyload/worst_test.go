package keyload

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// shifts has the keys a and b, which are busy at different times, and c, which is always busy.
func shifts(t *testing.T) *Traffic {
	return counted(t, phase{"a", "", 90, 0, 2}, phase{"b", "", 70, 2, 4}, phase{"c", "", 20, 0, 4})
}

func TestPeaksAtDifferentTimesDoNotAddUp(t *testing.T) {
	load := shifts(t)
	assert.DeepEqual(t, load.Utilisations(load.split(1, "a", "b")), []float64{0.9, 0.2}, rounding)
	assert.DeepEqual(t, load.Utilisations(load.split(1, "a")), []float64{0.9, 0.9}, rounding)
	assert.DeepEqual(t, load.Utilisations(load.split(4, "a")), []float64{0.9, 0.7}, rounding) // A key has one thread.
	assert.DeepEqual(t, load.Imbalance(load.split(1, "a").Routing), 90.0/55, rounding)
}

func TestUsageHasThePartOfTheHotKeys(t *testing.T) {
	load := shifts(t)
	a, b := load.index("a"), load.index("b")
	assert.DeepEqual(t, load.Usages(load.split(1, "a"), []int{a, b}), []Usage{{0.9, 0.9, a, 0.9}, {0.9, 0.7, b, 0.7}}, rounding)
}

func TestTimelineHasEachStep(t *testing.T) {
	load := shifts(t)
	timeline, err := load.Timeline(load.split(1, "a"), nil)
	assert.NilError(t, err)
	assert.Equal(t, time.Duration(timeline.Length), time.Second)
	var got [2][]float64
	for consumer, steps := range timeline.Usages {
		for _, u := range steps {
			got[consumer] = append(got[consumer], u.Utilisation)
		}
	}
	assert.DeepEqual(t, got, [2][]float64{{0.9, 0.9, 0, 0}, {0.2, 0.2, 0.9, 0.9}}, rounding)
}

func TestEvenTrafficRepeatsItsBusiestWindow(t *testing.T) {
	even := counted(t, phase{"a", "", 50, 0, 8})
	assert.Equal(t, even.Windows[0].Repeats, 8)
	peaked := counted(t, phase{"a", "", 50, 0, 8}, phase{"a", "", 50, 3, 4})
	assert.Equal(t, peaked.Windows[0].Repeats, 1)
}

func TestKeyGrowsToItsShare(t *testing.T) {
	load := shifts(t)
	c := load.index("c")
	factor := load.CountedFactorFor(load.KeySender(c), 0.5)
	assert.DeepEqual(t, factor, 90.0/20, rounding)
	grown := load.WithKeyTimes(c, factor)
	assert.DeepEqual(t, grown.Utilisations(grown.split(1, "a")), []float64{0.9, 1.6}, rounding)
}
