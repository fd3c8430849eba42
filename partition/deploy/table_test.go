package deploy_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

func tablePlan(key string, partitions ...int) *deploy.Plan {
	return &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 12,
		Table: salting.Table{{KeyText: partition.TextOf(key), Partitions: partitions}}}
}

func TestTableStartsBySeed(t *testing.T) {
	seen := map[[4]int]bool{}
	for seed := range uint64(20) {
		p, err := tablePlan("bot", 2, 5, 9).Partitioner(deploy.Options{Seed: 1 + seed})
		if err != nil {
			t.Fatal(err)
		}
		topic, got := p.ForTopic("orders"), [4]int{}
		for i := range got {
			got[i] = topic.Partition(&kgo.Record{Key: []byte("bot")}, 12)
		}
		seen[got] = true
	}
	if got, want := fmt.Sprint(seen), "map[[2 5 9 2]:true [5 9 2 5]:true [9 2 5 9]:true]"; got != want {
		t.Errorf("sequences %s, want %s", got, want)
	}
}
