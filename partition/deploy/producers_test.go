package deploy_test

import (
	"encoding/csv"
	"maps"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

func producerFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/producers/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The guide's Java and Python producers must fill a real topic as the Go partitioner does.
// testdata/producers/capture.sh records what they wrote.
func TestCapturedProducers(t *testing.T) {
	plan, err := deploy.Load(strings.NewReader(producerFile(t, "plan.json")))
	if err != nil {
		t.Fatal(err)
	}
	for i := range plan.Table {
		plan.Table[i].SaltedKeys = nil
	}
	plan.AddSaltedKeys()
	var table strings.Builder
	if err := plan.WriteTable(&table); err != nil || table.String() != producerFile(t, "table.csv") {
		t.Fatalf("the export differs from the captured table (error %v):\n%s", err, &table)
	}
	partitioner, err := plan.Partitioner(deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	type cell struct{ producer, key, partition string }
	topic, got, want := partitioner.ForTopic("orders"), map[cell]int{}, map[cell]int{}
	for _, producer := range []string{"java explicit", "java salted", "python explicit", "python salted"} {
		for key := range strings.SplitSeq(strings.TrimSpace(producerFile(t, "keys.txt")), "\n") {
			for range 6 {
				want[cell{producer, key, strconv.Itoa(topic.Partition(&kgo.Record{Key: []byte(key)}, 12))}]++
			}
		}
	}
	rows, err := csv.NewReader(strings.NewReader(producerFile(t, "captured.csv"))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range rows[1:] {
		key := []byte(row[1])
		if strings.HasSuffix(row[0], "salted") {
			key, _, _ = salting.Codec{}.Split(key)
		}
		got[cell{row[0], string(key), row[2]}], _ = strconv.Atoi(row[3])
	}
	if !maps.Equal(got, want) {
		t.Errorf("the broker holds %v, want %v", got, want)
	}
}
