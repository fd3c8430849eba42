package checkcmd

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// checkTrace returns the verdict on the text of a plan, for the text of a CSV file.
func checkTrace(t *testing.T, plan, trace string) *contract.Verdict {
	t.Helper()
	result, err := newRequest(t, "", cmdtest.File(t, "plan.json", plan), cmdtest.File(t, "orders.csv", trace)).Run(t.Context())
	assert.NilError(t, err)
	assert.Equal(t, len(result.Verdicts), 1)
	v := result.Verdicts[0]
	v.Rules[0].CompleteMessage(partition.Name.Reveal)
	return v
}

// A topic has 6 partitions for 20 s. Then four producers, some of them faulty, write for another 3 s or more.
func TestPlacement(t *testing.T) {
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
		producers  string // see cmdtest.SwitchedTo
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
		routing := new(deploy.Plan)
		assert.NilError(t, json.Unmarshal([]byte(file), routing))
		got := checkTrace(t, file, cmdtest.SwitchedTo(t, routing, c.partitions, c.producers, time.Duration(c.seconds)*time.Second))
		r := got.Rules[0]
		assert.Check(t, r.Rule == contract.RulePlacement && got.Passed == (c.fault == "" || c.fault == unconfirmed) &&
			strings.Contains(r.Message, c.fault), "%+v: %s", c, r.Message)
		assert.Check(t, (len(got.Findings) > 0) == (c.fault == unconfirmed), "%+v: %v", c, got.Findings)
	}
}

// A bot is diverted, but five neighbours of 60/s stay on its partition, whose budget is 130/s. Each has under a tenth of
// what is meant for that partition, and far over a tenth of the mean partition. So the router would have moved them.
func TestPlacementFindsNeighboursThatStay(t *testing.T) {
	const partitions, rate = 12, 1000
	const plan = `{"schema": "keyspread/plan/v1", "client": "java", "partitions": 12,
		"overflow": {"keyRate": 6, "partitionRate": 130, "decaySeconds": 3},
		"parameters": {"partitions": 12}, "contract": {"topic": "orders", "client": "java", "partitions": 12}}`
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
	got := checkTrace(t, plan, string(text))
	assert.Check(t, !got.Passed && strings.Contains(got.Rules[0].Message, "300 records/s"), "%+v", got.Rules)
}
