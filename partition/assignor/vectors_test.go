package assignor

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"
)

// TestVectors replays the rebalances that testdata/Vectors.java recorded from Kafka 4.4.0. Each line gives the
// order of the real member IDs and topic IDs, so the results must be equal.
func TestVectors(t *testing.T) {
	var g *Group
	steps := map[Assignor]int{}
	for i, line := range strings.Split(strings.TrimSpace(string(golden.Get(t, "vectors.jsonl"))), "\n") {
		var v struct {
			Assignor                   Assignor
			Step                       int
			TopicsByHash, ByID, ByHash []int32
			Owners                     Owners
		}
		assert.NilError(t, json.Unmarshal([]byte(line), &v))
		if v.Step == 0 {
			g = NewGroup(0)
			g.topicHash = make([]uint64, len(v.Owners))
		}
		var read []Topic
		for position, topic := range v.TopicsByHash {
			g.topicHash[topic] = uint64(position)
			read = append(read, Topic{Partitions: len(v.Owners[position])})
		}
		members := g.admit(v.ByID)
		for position := range members {
			g.members[v.ByID[position]].id = uint64(position)
			g.members[v.ByHash[position]].hash = uint64(position)
		}
		if got := g.assign(v.Assignor, read, members); fmt.Sprint(got) != fmt.Sprint(v.Owners) {
			t.Fatalf("line %d, %s:\n got %v\nwant %v", i+1, v.Assignor, got, v.Owners)
		}
		steps[v.Assignor]++
	}
	for _, a := range All() {
		assert.Check(t, steps[a] >= 60 || a == ByLoad, "%s has %d vectors", a, steps[a])
	}
}

// TestClientVectors replays the rebalances that partition/testdata/clients/go/assignors recorded from the Go clients.
func TestClientVectors(t *testing.T) {
	var g *Group
	steps := map[Rule]int{}
	for i, line := range strings.Split(strings.TrimSpace(string(golden.Get(t, "clients.jsonl"))), "\n") {
		var v struct {
			Rule
			Step   int
			ByID   []int32
			Owners Owners
		}
		assert.NilError(t, json.Unmarshal([]byte(line), &v))
		if v.Step == 0 {
			g = NewGroup(0)
			g.Library, g.topicHash = v.Library, make([]uint64, len(v.Owners))
		}
		var read []Topic
		for _, partitions := range v.Owners {
			read = append(read, Topic{Partitions: len(partitions)})
		}
		members := g.admit(v.ByID)
		for position, m := range members {
			m.id = uint64(position)
		}
		if got := g.assign(v.Assignor, read, members); fmt.Sprint(got) != fmt.Sprint(v.Owners) {
			t.Fatalf("line %d, %v:\n got %v\nwant %v", i+1, v.Rule, got, v.Owners)
		}
		if v.Step == 0 && len(v.ByID) <= read[0].Partitions {
			assert.Equal(t, sharing(v.Rule.Owners(read[0].Partitions, len(v.ByID))), sharing(v.Owners[0]), "line %d", i+1)
		}
		steps[v.Rule]++
	}
	assert.Equal(t, len(steps), 8, "%v", steps)
}
