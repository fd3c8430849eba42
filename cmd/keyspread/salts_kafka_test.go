//go:build kafka

package main

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// The plan splits five keys, and moves several others with one salt each.
func TestKafkaStockProducerWithChosenSalts(t *testing.T) {
	c := servertest.SharedKafka(t)
	for _, client := range []string{"java", "librdkafka"} {
		t.Run(client, func(t *testing.T) {
			topic := "chosen-salts-" + client
			c.CreateTopic(t, topic, 48, 1)
			// Check takes a rate only from a second or more, so 48,000 records cannot exceed the planned rate.
			salts := planSalts(t, "merchants.csv", "-p 48 --rate 50k/s --consumer-rate 2083/s --topic "+topic+" --client "+client)
			assert.Check(t, slices.ContainsFunc(slices.Collect(maps.Values(salts)), func(s []int) bool { return len(s) == 1 }))
			keys := saltedRecords(t, "merchants.csv", 48_000, salts)
			c.Produce(t, client, topic, keys)

			var file struct {
				Plans []struct{ Utilisation float64 }
			}
			assert.NilError(t, json.Unmarshal([]byte(readText(t, "plan.json")), &file))
			ends, err := c.Admin.ListEndOffsets(t.Context(), topic)
			assert.NilError(t, err)
			var busiest int64
			ends.Each(func(o kadm.ListedOffset) { busiest = max(busiest, o.Offset) })
			measured := float64(busiest) / float64(len(keys)) * 50_000 / 2083
			t.Logf("promised %.4f, measured %.4f", file.Plans[0].Utilisation, measured)
			assert.Check(t, scalar.EqualWithinAbs(measured, file.Plans[0].Utilisation, 0.005)) // Each key has a whole number of records.

			checked := checkedUtilisation(t, 0, "kafka://"+c.Addr+"/"+topic)
			assert.Check(t, scalar.EqualWithinAbs(checked, measured, 0.005), checked)
		})
	}
}
