//go:build kafka

package lagcmd

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/reports/document"
)

// TestKafkaAssignorSetting pastes the setting from the screen of lag into real consumers, and restarts those one at a time.
func TestKafkaAssignorSetting(t *testing.T) {
	cluster := servertest.SharedKafka(t)
	topics := []string{"uneven-a", "uneven-b", "uneven-c"}
	for _, topic := range topics {
		cluster.CreateTopic(t, topic, 4, 1)
	}
	java := func() *exec.Cmd { return servertest.Java(t, append([]string{"testdata/Members.java"}, topics...)...) }
	python := func() *exec.Cmd { return servertest.Python(t, append([]string{"testdata/members.py"}, topics...)...) }
	const (
		classic  = "heartbeat.interval.ms=200" // This only shortens the rebalances.
		onBroker = "group.protocol=consumer group.remote.assignor=range"
	)
	// The cases mostly wait, so they all run at once. t.Parallel would allow only one per core.
	var cases sync.WaitGroup
	defer cases.Wait()
	for name, c := range map[string]struct {
		program         *exec.Cmd
		today, property string
	}{
		"java":               {java(), classic, "partition.assignment.strategy"},
		"librdkafka":         {python(), classic, "partition.assignment.strategy"},
		"java-kip-848":       {java(), onBroker, "group.remote.assignor"},
		"librdkafka-kip-848": {python(), onBroker, "group.remote.assignor"},
	} {
		test := func(t *testing.T) {
			g := &liveGroup{t: t, address: cluster.Addr, name: "uneven-" + name}
			c.program.Stderr = t.Output()
			commands, err := c.program.StdinPipe()
			assert.NilError(t, err)
			assert.NilError(t, c.program.Start())
			start := func(member int, setting string) {
				fmt.Fprintln(commands, member, "bootstrap.servers="+g.address, "group.id="+g.name, c.today, setting)
			}
			defer func() {
				commands.Close()
				assert.Check(t, c.program.Wait())
			}()

			for member := range 3 {
				start(member, "")
			}
			members := g.await(nil, 3, 3, 6)
			screen := overloadedScreen(t, g.name, members)
			settings := regexp.MustCompile(c.property+`=\S+`).FindAllString(screen, -1)
			assert.Equal(t, len(settings), 1, "the member IDs reveal the client:\n%s", screen)
			for member := range 3 {
				start(member, settings[0])
				members = g.await(members)
			}
			g.await(nil, 4, 4, 4)
		}
		cases.Go(func() { t.Run(name, test) })
	}
}

type liveGroup struct {
	t             *testing.T
	address, name string
}

// await waits until three members have partitions, and returns them. One must have replaced a member of before, unless
// that is nil. If there are counts, which ascend, the members must have so many partitions.
func (g *liveGroup) await(before []*lag.Member, counts ...int) (members []*lag.Member) {
	g.t.Helper()
	servertest.Eventually(g.t, func() error {
		report, err := run(g.t, Request{Sources: []string{input.TopicScheme + g.address}, Groups: input.Groups{Group: g.name}})
		if err != nil {
			return err
		}
		members = report.Groups[0].Members
		var got []int
		stayed := 0
		for _, m := range members {
			got = append(got, len(m.Partitions))
			if slices.ContainsFunc(before, func(old *lag.Member) bool { return old.ID == m.ID }) {
				stayed++
			}
		}
		slices.Sort(got)
		if len(got) != 3 || got[0] == 0 || before != nil && stayed != 2 || counts != nil && !slices.Equal(got, counts) {
			return fmt.Errorf("the members have %v partitions, want %v; %d of them were there before", got, counts, stayed)
		}
		return nil
	})
	return members
}

// overloadedScreen returns what lag prints for two tables of the members. The offsets are invented, which saves a minute
// of traffic: each partition receives 200 records per second, and each member can process 1,000.
func overloadedScreen(t *testing.T, group string, members []*lag.Member) string {
	o := Request{Interval: 10 * time.Minute}
	for _, seconds := range []int{3600, 4200} {
		table := groupHeader
		for _, m := range members {
			end, committed := 200*seconds, min(200, 1000/len(m.Partitions))*seconds
			for _, p := range m.Partitions {
				table += fmt.Sprintln(group, p.Topic, p.Partition, committed, end, end-committed, m.ID.Reveal(), "/192.0.2.1", "-")
			}
		}
		o.Sources = append(o.Sources, cmdtest.File(t, fmt.Sprint(seconds, ".txt"), table))
	}
	report, err := run(t, o)
	assert.NilError(t, err)
	screen := cmdtest.Encode(t, document.Text, View(report))
	t.Log("\n" + screen)
	return screen
}
