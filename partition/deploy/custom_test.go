package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition/deploy"
)

// TestCustomMappings checks plans with consistent hashing, before and after adding a partition.
func TestCustomMappings(t *testing.T) {
	for _, name := range []string{"jump", "rendezvous:3/1", "ring:50", "maglev:211"} {
		c := client(t, name)
		plan, err := deploy.Load(strings.NewReader(fmt.Sprintf(`{"schema":"keyspread/plan/v1","client":%q,"partitions":12}`, name)))
		if err != nil {
			t.Fatal(err)
		}
		p, err := plan.Partitioner(deploy.Options{})
		if err != nil {
			t.Fatal(err)
		}
		topic := p.ForTopic("orders")
		for _, n := range []int{12, 13} {
			for i := range 200 {
				key := fmt.Appendf(nil, "user-%d", i)
				if got, want := topic.Partition(&kgo.Record{Key: key}, n), int(c.Place(key, n)); got != want {
					t.Fatalf("%s, %s among %d: partition %d, want %d", name, key, n, got, want)
				}
			}
		}
	}
}
