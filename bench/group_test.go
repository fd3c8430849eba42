package bench

import (
	"strconv"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// followOwners returns the owner of each partition after each rebalance. Each step starts with the
// absent members and uses the next assignor in the comma-separated list.
func followOwners(assignors string, partitions, members int, steps []string) (list []string) {
	names, now := strings.Split(assignors, ","), assignor.NewGroup(1)
	for i, step := range steps {
		owners := ownersFunc(assignor.Assignor(names[min(i, len(names)-1)]), now)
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

func TestOwners(t *testing.T) {
	for _, row := range []struct {
		assignor string
		steps    []string // absent members, a colon, and the owner of each partition
	}{
		{"range", []string{": 0001122", "1: 0000222", ": 0001122"}},
		{"round-robin", []string{": 0120120", "1: 0202020", ": 0120120"}},
		{"cooperative-sticky", []string{": 0120120", "1: 0020222", ": 0120120"}},
		{"range,cooperative-sticky,round-robin",
			[]string{": 0001122", ": 0001122", ": 0120120"}}, // Sticky keeps a balanced assignment.
	} {
		got := followOwners(row.assignor, 7, 3, row.steps)
		if row.assignor == "cooperative-sticky" { // Any balanced assignment with minimal movement is valid.
			if !strings.HasPrefix(got[0], "0120120") || moved(got[0], got[1], "1") > 0 || !balanced(got[1]) ||
				!balanced(got[2]) {
				t.Errorf("%s: %q", row.assignor, got)
			}
			continue
		}
		for i, step := range row.steps {
			if _, want, _ := strings.Cut(step, ": "); got[i] != want {
				t.Errorf("%s: %q, want %q", row.assignor, got, row.steps)
			}
		}
	}
}

func balanced(owners string) bool {
	count := map[rune]int{}
	for _, m := range owners {
		count[m]++
	}
	lowest, highest := len(owners), 0
	for _, n := range count {
		lowest, highest = min(lowest, n), max(highest, n)
	}
	return highest-lowest <= 1
}

// moved counts the partitions taken from members that are still present.
func moved(before, after, gone string) (n int) {
	for i := range before {
		if before[i] != after[i] && string(before[i]) != gone {
			n++
		}
	}
	return n
}
