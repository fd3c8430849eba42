package steps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

// A remedyCase is a plan, and whether its routing moves a key that keeps its order.
type remedyCase struct {
	plan.Proposal
	movesOrderedKey bool
}

func remedyCases() []remedyCase {
	pinned, salted := plan.HotKey{Partitions: []int{1}}, plan.HotKey{Partitions: []int{1, 2}}
	return []remedyCase{
		{Proposal: plan.Proposal{Choice: plan.Partitions}},
		{Proposal: plan.Proposal{Choice: plan.Overflow}},
		{Proposal: plan.Proposal{Choice: plan.ShareGroup}},
		{Proposal: plan.Proposal{Choice: plan.Salted, HotKeys: []plan.HotKey{salted}}},
		{Proposal: plan.Proposal{Choice: plan.PerTenant, Pools: make([]plan.Pool, 1)}},
		{plan.Proposal{Choice: plan.Salted, HotKeys: []plan.HotKey{salted, pinned}}, true},
		{plan.Proposal{Choice: plan.Pinned, HotKeys: []plan.HotKey{pinned}}, true},
		{plan.Proposal{Choice: plan.Isolated, HotKeys: []plan.HotKey{pinned}}, true},
		{plan.Proposal{Choice: plan.PerTenant, Pools: make([]plan.Pool, 2)}, true},
	}
}

func testChange(t *testing.T, client string, from int, to plan.Proposal) Change {
	t.Helper()
	c, err := partition.Lookup(client)
	assert.NilError(t, err)
	site := Site{Topic: "t", Bootstrap: "b:1", CommandConfig: "c.properties", PlanFile: "plan.json", Save: "save"}
	today := plan.Demand{Partitions: from, Consumers: min(from, 3)}
	return Change{Site: site, Client: c, Consumer: clientlib.Of(c), Today: today, To: &to}
}

// A share group would start an added partition at its end, whichever group the plan is for.
func TestEveryShareGroupIsConfigured(t *testing.T) {
	var c Change
	c.Client, _ = partition.Lookup("java")
	c.Consumer, _ = clientlib.Lookup("java")
	c.ShareGroups = []string{"jobs", "mail"}
	c.Today.Partitions = 2
	c.To = &plan.Proposal{Choice: plan.Partitions, Partitions: 4}
	for _, group := range c.ShareGroups {
		assert.Check(t, strings.Contains(c.configureConsumers().Command, group+" --add-config share.auto.offset.reset=earliest"))
	}
	c.To.Partitions = 2
	assert.Equal(t, c.configureConsumers().Command, "")
}

func TestStepsAreInASafeOrder(t *testing.T) {
	for _, remedy := range remedyCases() {
		for _, from := range []int{0, 6, 12} {
			for variant := range 32 {
				to := remedy.Proposal
				to.Partitions = 12
				to.Consumers = []int{3, 12}[variant&1]
				to.Threads = []int{1, 8}[variant>>1&1]
				to.Poll = []*plan.Poll{nil, {Records: 20}}[variant>>2&1]
				c := testChange(t, []string{"java", "librdkafka"}[variant>>3&1], from, to)
				c.Consumer = clientlib.Java
				c.Switches = variant>>4 == 1
				t.Run(fmt.Sprint(to.Choice, "/", from, "/", variant), func(t *testing.T) {
					checkOrder(t, c, remedy.movesOrderedKey || c.Switches && from > 0)
				})
			}
		}
	}
}

func checkOrder(t *testing.T, c Change, movesOrderedKey bool) {
	procedure := c.Procedure()
	var actions []string
	setAt := map[string]string{} // the first action that sets each property
	for _, s := range procedure.Steps {
		assert.Assert(t, !slices.Contains(actions, s.Action), "%s is repeated", s.Action)
		actions = append(actions, s.Action)
		assert.Check(t, len(actions) == 1 || !strings.Contains(s.Text, "compacted"), "%s has a condition", s.Action)
		for _, property := range s.Properties {
			property = strings.TrimPrefix(property, "mp.messaging.incoming.records.") // SmallRye passes these on.
			setAt[property] = cmp.Or(setAt[property], s.Action)
		}
		if s.Command != "" && s.Action != "save-plan" {
			assert.Check(t, strings.Contains(s.Command, " --command-config c.properties"), s.Command)
		}
	}
	inOrder := func(wanted ...string) {
		t.Helper()
		got := slices.DeleteFunc(slices.Clone(actions), func(a string) bool { return !slices.Contains(wanted, a) })
		assert.Check(t, slices.Equal(got, wanted), "want %v in %v", wanted, actions)
	}
	exists, grows := c.Today.Partitions > 0, c.Today.Partitions == 6
	shares := c.To.Choice == plan.ShareGroup
	movesOrderedKey = movesOrderedKey && !shares // A share group keeps no order.
	drains := exists && (grows && !shares || movesOrderedKey)

	assert.Equal(t, actions[len(actions)-1], "verify")
	assert.Equal(t, procedure.Undo == "", len(actions) == 1)
	assert.Equal(t, slices.Contains(actions, "create-topic"), !exists)
	assert.Equal(t, slices.Contains(actions, "add-partitions"), grows)
	assert.Equal(t, slices.Contains(actions, "pause-producers"), drains)
	assert.Equal(t, slices.Contains(actions, "deploy-partitioner"), c.To.Choice.Routes())
	if grows {
		inOrder("confirm", "check-offsets", setAt["auto.offset.reset=earliest"], "add-partitions")
		// No client may start before the brokers know the new partitions.
		assert.Equal(t, actions[slices.Index(actions, "add-partitions")+1], "await-partitions")
		assert.Check(t, strings.Contains(procedure.Undo, "cannot be removed"))
	}
	if grows && drains {
		inOrder(setAt["auto.offset.reset=earliest"], "pause-producers", "drain", "add-partitions", "resume-producers")
	}
	if c.To.Choice.Routes() {
		inOrder("save-plan", "prepare-producers", "deploy-partitioner")
	}
	if c.To.Choice.Routes() && drains {
		inOrder("prepare-producers", "pause-producers", "drain", "deploy-partitioner", "resume-producers")
	}
	if c.Switches && drains {
		inOrder("drain", "switch-producers", "resume-producers")
	}
	if c.To.Choice.Routes() && grows {
		inOrder("prepare-producers", "add-partitions", "deploy-partitioner")
	}
	assert.Equal(t, strings.Contains(procedure.Undo, "every group has no lag"), movesOrderedKey)
	if c.To.Poll != nil {
		inOrder(setAt["max.poll.records=20"], "verify")
	}
	switch {
	case shares && grows: // A share group would start a new partition at its end.
		inOrder("add-partitions", "export-offsets", "import-offsets", "run-consumers")
	case shares && exists:
		inOrder("export-offsets", "import-offsets", "run-consumers")
	case drains && (c.To.Threads > 1 || c.To.Consumers > 3):
		inOrder("run-consumers", "pause-producers")
	}
	if c.To.Poll != nil && drains { // A group that is evicted never drains.
		inOrder(setAt["max.poll.records=20"], "drain")
	}
}

// Records that need no order may overtake each other, so the producers keep running. None may be skipped, though.
func TestNoPauseWithoutOrder(t *testing.T) {
	for _, choice := range []plan.Choice{plan.Partitions, plan.Pinned, plan.NoKey} {
		c := testChange(t, "java", 6, plan.Proposal{Choice: choice, Partitions: 12, Consumers: 12})
		c.Today.Unordered = true
		var actions []string
		for _, s := range c.Procedure().Steps {
			actions = append(actions, s.Action)
		}
		configure, add := slices.Index(actions, "configure-consumers"), slices.Index(actions, "add-partitions")
		assert.Check(t, !slices.Contains(actions, "pause-producers") && configure >= 0 && configure < add, actions)
		assert.Equal(t, slices.Contains(actions, "drop-key"), choice == plan.NoKey)
	}
}

// Salting alone needs no pause, but it does if it releases keys that the deployed plan has moved.
func TestReplacingARoutingMovesItsKeys(t *testing.T) {
	salted := plan.Proposal{Choice: plan.Salted, Partitions: 12, HotKeys: []plan.HotKey{{Partitions: []int{1, 2}}}}
	for _, deployed := range [][]int{{1}, {1, 2}} {
		routing := &deploy.Plan{Table: salting.Table{{Partitions: deployed}}}
		c := testChange(t, "java", 12, salted)
		c.Today.Base = &plan.Deployment{Remedy: plan.Salted, Routing: routing}
		assert.Equal(t, c.Pauses(), len(deployed) == 1)
		c.To = &plan.Proposal{Choice: plan.Consumers, Keeps: plan.Salted, Partitions: 12, Consumers: 6}
		assert.Check(t, !c.Pauses() && !c.SwitchesHashing())
	}
}

func TestStepsNameEveryGroup(t *testing.T) {
	s := Site{Bootstrap: "b:1", Groups: []string{"billing", "a b"}}
	assert.Equal(t, s.describeGroups(),
		"kafka-consumer-groups.sh --bootstrap-server b:1 --describe --group billing --group 'a b'")
}

func TestThreadsFollowTheLibrary(t *testing.T) {
	const orderedByKey = "mp.messaging.incoming.records.ordered=key"
	c := testChange(t, "java", 12, plan.Proposal{Choice: plan.Threads, Partitions: 12, Consumers: 3, Threads: 10})
	for _, c.Consumer = range []*clientlib.Library{clientlib.Java, clientlib.FranzGo, clientlib.Librdkafka} {
		for _, c.Today.Unordered = range []bool{false, true} {
			s, java := c.runConsumers(), c.Consumer == clientlib.Java
			assert.Equal(t, slices.Contains(s.Properties, "smallrye.messaging.worker.handlers.max-concurrency=10"), java)
			assert.Equal(t, slices.Contains(s.Properties, orderedByKey), java && !c.Today.Unordered)
			assert.Equal(t, strings.Contains(s.Text, "Config.Concurrency = 10"), c.Consumer == clientlib.FranzGo)
		}
	}
}

func TestRoutingFollowsTheLibrary(t *testing.T) {
	isolated := plan.Proposal{Choice: plan.Isolated, Partitions: 7}
	for client, want := range map[string]string{
		"java": "keyspread-partitioner", "franz-go": "deploy.Load", "confluent-python": "keyspread.py", "sarama": "",
	} {
		c := testChange(t, client, 6, isolated)
		text := c.prepareProducers().Text
		for _, code := range []string{"keyspread-partitioner", "deploy.Load", "keyspread.py"} {
			assert.Equal(t, strings.Contains(text, code), code == want, text)
		}
		assert.Equal(t, c.deployPartitioner().Properties != nil, client == "java")
	}
}

func TestLiveGroupThatStaysNeedsNoStep(t *testing.T) {
	c := Change{Today: plan.Demand{Partitions: 4, Consumers: 4}, To: &plan.Proposal{Partitions: 4, Consumers: 4}}
	c.LiveGroups.All = []*Group{{Planned: true, Readers: 4, Consumers: 4}}
	assert.Check(t, !c.changesGroup())
}

func TestOnlyARealSettingIsCalledOne(t *testing.T) {
	for _, client := range append(partition.Clients(), partition.Jump()) {
		c := testChange(t, "java", 0, plan.Proposal{Choice: plan.Partitions, Partitions: 12})
		c.Client = client
		text := c.createTopic().Text
		switch client.Name {
		case "jump", "unmasked-murmur2":
			assert.Check(t, strings.Contains(text, "places keys as "+client.Name) && !strings.Contains(text, "with "+client.Option), text)
		case "librdkafka-murmur2", "sarama-murmur2":
			assert.Check(t, strings.Contains(text, "partitions with "+client.Option), text)
		}
	}
}
