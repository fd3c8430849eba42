package scenario

import (
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// FollowOwners returns the owner of each partition after each rebalance. Each step starts with the
// absent members and uses the next assignor in the comma-separated list.
func FollowOwners(assignors string, partitions, members int, steps []string) (list []string) {
	names, now := strings.Split(assignors, ","), assignor.NewGroup(1)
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
