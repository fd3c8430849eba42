package plancmd

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition"
)

// cannotRun says whose library rules out a remedy, and which libraries would allow it.
func (v planView) cannotRun(choice plan.Choice) string {
	if choice == plan.NoKey { // This depends on the partitioner, and not on its library.
		return fmt.Sprintf("The remedy no-key needs a partitioner that spreads null keys, and %s does not.",
			v.Hashing.Client.Name)
	}
	side, name, flag := "producers", v.Hashing.Client.Name, "--client"
	if choice == plan.ShareGroup {
		side, name, flag = "consumers", v.Demand.ConsumerClient, "--consumer-client"
	}
	var able []string
	for _, l := range partition.Libraries() {
		// The name of Streams is an alias here, and would only repeat Java.
		if client, _ := partition.Lookup(l.Name); client.Name == l.Name && choice.RunsOn(client, l) {
			able = append(able, flag+" "+l.Name)
		}
	}
	return fmt.Sprintf("The %s use %s, which cannot run the remedy %s. If they use another library, or can switch, "+
		"plan with %s.", side, name, choice, strings.Join(able, " or "))
}
