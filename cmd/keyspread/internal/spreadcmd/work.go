package spreadcmd

import (
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// checkWork refuses to place the keys on so many partition counts, for each of some clients, that it would take far too long.
func checkWork(t *traffic.Traffic, clients int, counts []int, mostPlacements int64) error {
	fix := "give fewer partition counts"
	if clients > 1 {
		fix += " or clients"
	}
	if n := float64(t.Keys.Len()) * float64(clients*len(counts)); n > float64(mostPlacements) {
		return exit.Usagef("placing every key on every partition count takes %s; %s", limits.Over(n, "placements", mostPlacements), fix)
	}
	loads, mostLoads := 0.0, int64(limits.Loads)
	if t.Origin.HasGeneratedKeys() {
		mostLoads = limits.GeneratedLoads
	}
	for _, n := range counts {
		loads += float64(clients * n)
	}
	if loads > float64(mostLoads) {
		return exit.Usagef("the results would have %s; %s", limits.Over(loads, "partitions together", mostLoads), fix)
	}
	return nil
}
