package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

func tablePlan(key string, partitions ...int) *deploy.Plan {
	return &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 12,
		Table: []deploy.Route{{KeyText: partition.TextOf(key), Partitions: partitions}}}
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

func TestSaltedKeysReachTheirPartitions(t *testing.T) {
	routes := [][]int{{11, 0, 4}}
	for at := range 12 {
		routes = append(routes, []int{at})
	}
	for _, c := range []struct{ client, encoding, key string }{
		{"java", "raw", "bot"}, {"java", "raw", "bot#7"}, {"librdkafka", "json", "bot"}, {"sarama", "avro-string:7", "bot"},
	} {
		client, _ := partition.Lookup(c.client)
		encoding, _ := partition.ParseKeyEncoding(c.encoding)
		unsalted := 0
		for _, want := range routes {
			p := tablePlan(c.key, want...)
			p.Client, p.KeyEncoding = c.client, c.encoding
			serialised, _ := encoding.AppendKey(nil, c.key)
			p.Table[0].KeyText = deploy.KeyOf(serialised, encoding)
			p.AddSaltedKeys()
			var got []int
			for _, text := range p.Table[0].SaltedKeys {
				encoded, _ := encoding.AppendKey(nil, text)
				got = append(got, int(client.Place(encoded, 12)))
				if key, _, salted := (salting.Codec{}).Split([]byte(text)); string(key) != c.key {
					t.Errorf("%v: %q decodes to %q", c, text, key)
				} else if !salted {
					unsalted++
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%v: partitions %v, want %v", c, got, want)
			}
		}
		if unsalted != 1 {
			t.Errorf("%v: %d routes have no salt, want 1", c, unsalted)
		}
	}
}

func TestWriteTableWithoutSaltedKeys(t *testing.T) {
	var out strings.Builder
	if err := tablePlan("\xff", 1).WriteTable(&out); err == nil {
		t.Error("a binary key was written")
	}
	p := tablePlan("-42", 1, 2)
	p.KeyEncoding = "int64"
	p.Table[0].KeyHex = "ffffffffffffffd6"
	p.AddSaltedKeys()
	if err := p.WriteTable(&out); err != nil || out.String() != "key,partition,salted_key\n-42,1,\n-42,2,\n" {
		t.Errorf("wrote %q, error %v", &out, err)
	}
}

func BenchmarkAddSaltedKeys(b *testing.B) {
	p := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 1000}
	for i := range 1000 {
		key := partition.TextOf(fmt.Sprint("user-", i))
		p.Table = append(p.Table, deploy.Route{KeyText: key, Partitions: []int{i, 999 - i}})
	}
	for b.Loop() {
		p.AddSaltedKeys()
	}
}
