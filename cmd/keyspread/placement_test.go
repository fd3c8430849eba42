package main

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// A topic has 6 partitions for 20 s. Then four producers, some of them faulty, write for another 3 s or more.
func TestPlacement(t *testing.T) {
	t.Chdir(t.TempDir())
	const (
		hashed   = ``
		pinned   = `"table": [{"key": "whale", "partitions": [5]}],`
		salted   = `"table": [{"key": "whale", "partitions": [0, 1, 2, 3, 4, 5]}],`
		isolated = `"isolated": [{"key": "whale", "partitions": [1]}],`
		overflow = `"overflow": {"keyRate": 6, "partitionRate": 130, "decaySeconds": 3},`
	)
	const unconfirmed = "above the rate at which records should be diverted"
	for _, c := range []struct {
		routing    string
		partitions int
		producers  string // p has the plan, j is the stock Java client, o still sees 6 partitions, and c uses CRC32
		seconds    int
		fault      string
	}{
		{hashed, 6, "pppp", 3, ""},
		{hashed, 12, "pppp", 3, ""},
		{hashed, 12, "oooo", 3, "The topic has 6 partitions, but the plan is for 12"},
		{hashed, 12, "pppo", 3, "written for 6 partitions"},
		{hashed, 12, "pppc", 3, "another hash"},
		{pinned, 6, "pppp", 3, ""},
		{pinned, 12, "pppp", 3, ""},
		{pinned, 6, "jjjj", 3, "not deployed"},
		{pinned, 6, "pppj", 3, "Some producers"},
		{pinned, 6, "pppc", 3, "another hash"},
		{isolated, 12, "pppp", 3, ""},
		{isolated, 6, "pppp", 3, ""},
		{isolated, 6, "jjjj", 3, "not deployed"},
		{isolated, 6, "pppj", 3, "Some producers"},
		{salted, 6, "pppp", 3, ""},
		{salted, 6, "jjjj", 3, "does not have the plan"},
		{salted, 6, "pppj", 3, "does not have the plan"},
		{overflow, 6, "pppp", 3, ""},
		{overflow, 6, "pppp", 20, ""},
		{overflow, 12, "pppp", 3, ""},
		{overflow, 6, "jjjj", 3, "producers lack the overflow partitioner"},
		{overflow, 6, "pjjj", 20, "a producer lacks the overflow partitioner"},
		{overflow, 6, "ppjj", 20, unconfirmed},
		{overflow, 6, "pppj", 20, ""}, // The others see that producer's records in their offsets, and divert more.
		{overflow, 6, "pppc", 20, "another hash"},
	} {
		file := fmt.Sprintf(`{"schema": "keyspread/plan/v1", "client": "java", "partitions": %d, %s
			"parameters": {"partitions": 6}, "contract": {"topic": "orders", "client": "java", "partitions": %[1]d}}`,
			c.partitions, c.routing)
		writeFile(t, "plan.json", file)
		routing := new(deploy.Plan)
		assert.NilError(t, json.Unmarshal([]byte(file), routing))
		writeFile(t, "orders.csv", switchedTo(t, routing, c.partitions, c.producers, time.Duration(c.seconds)*time.Second))

		var out, remarks strings.Builder
		runQuickly(t.Context(), strings.Fields("check plan.json orders.csv --format json"), nil, &out, &remarks)
		var got struct {
			Passed   bool
			Verdicts []struct{ Rules []contract.RuleResult }
			Findings []struct{ Code string }
		}
		assert.NilError(t, json.Unmarshal([]byte(out.String()), &got), &remarks)
		assert.Assert(t, len(got.Verdicts) == 1, "%s%s", &out, &remarks)
		r := got.Verdicts[0].Rules[0]
		assert.Check(t, r.Rule == contract.RulePlacement && got.Passed == (c.fault == "" || c.fault == unconfirmed) &&
			strings.Contains(r.Message, c.fault), "%+v: %s", c, r.Message)
		assert.Check(t, (len(got.Findings) > 0) == (c.fault == unconfirmed), "%+v: %v", c, got.Findings)
	}
}

// A bot is diverted, but five neighbours of 60/s stay on its partition, whose budget is 130/s. Each has under a tenth of
// what is meant for that partition, and far over a tenth of the mean partition. So the router would have moved them.
func TestPlacementFindsNeighboursThatStay(t *testing.T) {
	const partitions, rate = 12, 1000
	t.Chdir(t.TempDir())
	writeFile(t, "plan.json", `{"schema": "keyspread/plan/v1", "client": "java", "partitions": 12,
		"overflow": {"keyRate": 6, "partitionRate": 130, "decaySeconds": 3},
		"parameters": {"partitions": 12}, "contract": {"topic": "orders", "client": "java", "partitions": 12}}`)
	java := partition.Topic{}.WithDefaults().Client
	home := int(java.Place([]byte("bot"), partitions))
	var neighbours []string
	for i := 0; len(neighbours) < 5; i++ {
		if key := fmt.Sprint("user-", i); int(java.Place([]byte(key), partitions)) == home {
			neighbours = append(neighbours, key)
		}
	}
	text := []byte("time,key,partition\n")
	for i := range 20 * rate {
		key, at := "bot", (home+1+i%(partitions-1))%partitions
		if i%50 < 15 {
			key, at = neighbours[i%5], home
		} else if i < rate { // The router takes a second to notice the bot.
			at = home
		}
		text = fmt.Appendf(text, "%d,%s,%d\n", 1_700_000_000_000+int64(i), key, at)
	}
	writeFile(t, "orders.csv", string(text))

	var out strings.Builder
	code := runQuickly(t.Context(), strings.Fields("check plan.json orders.csv"), nil, &out, &out)
	assert.Check(t, code == 3 && strings.Contains(out.String(), "300 records/s"), &out)
}

// The topic of an overflow plan grows from 6 to 8 partitions. The advice of check leads to a plan that passes.
func TestOverflowOnAGrownTopic(t *testing.T) {
	t.Chdir(t.TempDir())
	keyspread := func(status int, args string) string {
		t.Helper()
		var out, remarks strings.Builder
		assert.Equal(t, runQuickly(t.Context(), strings.Fields(args), nil, &out, &remarks), status, "%s%s", &out, &remarks)
		return out.String()
	}
	load := func(text string) *deploy.Plan {
		routing, err := deploy.Load(strings.NewReader(text))
		assert.NilError(t, err)
		return routing
	}
	writeFile(t, "orders.csv", switchedTo(t, &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 6}, 6, "j", 0))
	first := keyspread(0, "plan orders.csv -p 6 --consumer-rate 180/s --choice overflow --format json")
	writeFile(t, "plan.json", first)
	routing := load(first)
	assert.Equal(t, routing.Partitions, 6)
	writeFile(t, "orders.csv", switchedTo(t, routing, 8, "pppp", 40*time.Second))

	assert.Check(t, strings.Contains(keyspread(3, "check plan.json orders.csv --format json"), "and --base plan.json"))
	for _, flags := range testmode.FirstIfQuick([]string{"", "-p 8"}) {
		second := keyspread(0, "plan orders.csv --base plan.json --format json "+flags)
		assert.Check(t, !strings.Contains(second, string(contract.NotDeployed)))
		assert.Equal(t, load(second).Partitions, 8)
		assert.DeepEqual(t, load(second).Overflow, routing.Overflow)
		writeFile(t, "second.json", second)
		keyspread(0, "check second.json orders.csv")
	}
}

// switchedTo returns 500 records per second, of which the key whale has 60%.
func switchedTo(t *testing.T, routing *deploy.Plan, partitions int, producers string, length time.Duration) string {
	const before = 20 * time.Second
	var now time.Duration
	var routers []kgo.TopicPartitioner
	var hooks [][]kgo.Hook
	for i := range producers {
		o := deploy.Options{Seed: uint64(1 + i), Now: func() int64 { return int64(now - before) }}
		o.Logger = slog.New(slog.DiscardHandler)
		client, err := deploy.NewClient([]*deploy.Plan{routing}, o)
		assert.NilError(t, err)
		defer client.Close()
		routers = append(routers, client.OptValue(kgo.RecordPartitioner).(kgo.Partitioner).ForTopic("orders"))
		hooks = append(hooks, client.OptValue(kgo.WithHooks).([]kgo.Hook))
	}
	ends := make([]int64, partitions)
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	crc32, err := partition.Lookup("librdkafka")
	assert.NilError(t, err)
	random := rand.New(rand.NewPCG(1, 2))
	text := []byte("time,key,partition\n")
	for ; now < before+length; now += 2 * time.Millisecond {
		key := []byte("whale")
		if random.Float64() > 0.6 {
			key = fmt.Append(nil, "user-", random.IntN(2000))
		}
		var at int
		switch i := random.IntN(len(producers)); {
		case now < before || producers[i] == 'o':
			at = int(java.Place(key, 6))
		case producers[i] == 'j':
			at = int(java.Place(key, partitions))
		case producers[i] == 'c':
			at = int(crc32.Place(key, partitions))
		default:
			at = routers[i].Partition(&kgo.Record{Key: key}, partitions)
			for _, hook := range hooks[i] {
				acked := &kgo.Record{Topic: "orders", Partition: int32(at), Offset: ends[at]}
				hook.(kgo.HookProduceRecordUnbuffered).OnProduceRecordUnbuffered(acked, nil)
			}
		}
		ends[at]++
		text = fmt.Appendf(text, "%d,%s,%d\n", 1_700_000_000_000+now.Milliseconds(), key, at)
	}
	return string(text)
}
