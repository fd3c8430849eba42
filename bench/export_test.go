package bench

import (
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Limits returns the assertions that are checked.
func Limits(s *Scenario) []Limit { return s.Limits }

// Labels returns the labels of the rows of a scenario.
func Labels(s *Scenario) (list []string) {
	for _, r := range s.Variants {
		list = append(list, r.FullLabel())
	}
	return list
}

// SetBatch sets how many records a batch of the stream has.
func SetBatch(s *Scenario, n int) { s.batch = n }

// OneRow returns a scenario with one of its rows at one partition count.
func OneRow(s *Scenario, i, partitions int) *Scenario {
	one := *s
	one.Variants = s.Variants[i : i+1]
	one.Topic.Partitions = []int{partitions}
	return &one
}

// FollowOwners returns who owns each partition of a topic after each step, whose
// text begins with the members that are absent. The group takes the next of several
// assignors at each step.
func FollowOwners(assignors string, partitions, members int, steps []string) (list []string) {
	names, now := strings.Split(assignors, ","), new(assignor.Owners)
	for i, step := range steps {
		owners := ownersFunc(Assignor(names[min(i, len(names)-1)]), now)
		absent, _, _ := strings.Cut(step, ":")
		present := make([]bool, members)
		for m := range present {
			present[m] = !strings.Contains(absent, strconv.Itoa(m))
		}
		text := ""
		for _, m := range owners(partition.Layout{{Partitions: partitions}}, members, present) {
			text += strconv.Itoa(int(m))
		}
		list = append(list, text)
	}
	return list
}

// Detected returns a result with what becomes of switches.
func Detected(truth hotkeys.Source, end int64, switches []hotkeys.Switch) *Result {
	d := newDetectionScore(truth, end)
	for _, s := range switches {
		d.onSwitch(s)
	}
	r := new(Result)
	d.finish(r)
	return r
}

// MarkOptimal marks the Pareto-optimal of some results.
func MarkOptimal(results []*Result) { markOptimal(results) }
