package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/deploy"
)

// The customer is today's key, and librdkafka has placed the records. The numeric fields are not counts.
func TestKeysOfAPartitionedExport(t *testing.T) {
	testmode.RaceNightly(t)
	t.Chdir(t.TempDir())
	type row struct {
		Order     int `parquet:"order"`
		Customer  int `parquet:"customer"`
		Partition int `parquet:"partition"`
	}
	var rows []row
	text := []byte("order,customer,partition\n")
	place := hashedBy(t, 6, "librdkafka")
	for i := range 2000 {
		r := row{Order: i, Customer: i % 400, Partition: place(i, fmt.Sprint(i%400), "")}
		rows = append(rows, r)
		text = fmt.Appendf(text, "%d,%d,%d\n", r.Order, r.Customer, r.Partition)
	}
	writeFile(t, "orders.csv", string(text))
	assert.NilError(t, parquet.WriteFile("orders.parquet", rows))

	for _, path := range []string{"orders.csv", "orders.parquet"} {
		runHere(t, exitOK, "plan --key order,customer --rate 100/s --consumer-rate 100/s -o keys.json "+path)
		var got struct {
			Parameters struct{ Partitions int }
			Keys       struct {
				Recommended string
				Candidates  []struct{ Works, Today bool }
			}
		}
		saved := readText(t, "keys.json")
		assert.NilError(t, json.Unmarshal([]byte(saved), &got))
		assert.Equal(t, got.Keys.Recommended, "customer")
		assert.Equal(t, got.Parameters.Partitions, 6)
		assert.DeepEqual(t, got.Keys.Candidates, []struct{ Works, Today bool }{{Works: true, Today: true}, {Works: true}})
		_, err := deploy.Load(strings.NewReader(saved))
		assert.NilError(t, err)
	}
}
