package deploy_test

import (
	"os"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/partition/deploy"
)

func producerFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/producers/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The files that the guide's producer reads in TestKafkaPython must be what keyspread exports.
func TestProducerFiles(t *testing.T) {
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
		t.Fatalf("the export differs from table.csv (error %v):\n%s", err, &table)
	}
}
