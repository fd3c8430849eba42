// This program prints the assignments of the Go clients, for partition/assignor/testdata/clients.jsonl. Each line is
// one completed rebalance, in the format of vectors.jsonl in that folder.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
)

// owners has the member of each partition, by topic. A partition without one has -1.
type owners [][]int

// A balancer completes one rebalance. The members are in the order of their IDs.
type balancer struct {
	library, assignor string
	// topics is the most topics that a group reads. The sticky balancer of franz-go takes them in a random order.
	topics    int
	rebalance func(members []int, before owners) owners
}

func main() {
	log.SetFlags(0)
	const groups, steps = 10, 5
	out := json.NewEncoder(os.Stdout)
	for _, b := range balancers() {
		random := rand.New(rand.NewPCG(1, 1))
		for range groups {
			now := make(owners, 1+random.IntN(b.topics))
			for step := range steps {
				members := random.Perm(12)[:1+random.IntN(12)]
				slices.Sort(members)
				for t := range now {
					if step == 0 || random.IntN(4) == 0 {
						now[t] = append(now[t], slices.Repeat([]int{-1}, 1+random.IntN(40/len(now)))...)
					}
				}
				now = b.rebalance(members, now)
				check(out.Encode(map[string]any{"library": b.library, "assignor": b.assignor, "step": step, "byID": members, "owners": now}))
			}
		}
	}
}

// cleared returns the same partitions without owners.
func (o owners) cleared() (empty owners) {
	for _, partitions := range o {
		empty = append(empty, slices.Repeat([]int{-1}, len(partitions)))
	}
	return empty
}

func (o owners) topics() (names []string) {
	for t := range o {
		names = append(names, fmt.Sprint("topic-", t))
	}
	return names
}

// partitions returns, by topic, the partitions whose owner is wanted.
func (o owners) partitions(wanted func(member int) bool) map[string][]int32 {
	byTopic := map[string][]int32{}
	for t, name := range o.topics() {
		for p, member := range o[t] {
			if wanted(member) {
				byTopic[name] = append(byTopic[name], int32(p))
			}
		}
	}
	return byTopic
}

func give[P int | int32](o owners, member int, byTopic map[string][]P) {
	for t, name := range o.topics() {
		for _, p := range byTopic[name] {
			o[t][p] = member
		}
	}
}

func id(member int) string { return fmt.Sprintf("member-%02d", member) }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
