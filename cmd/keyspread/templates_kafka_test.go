//go:build kafka

package main

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

func TestKafkaProducerGetsTheLoadsOfATemplate(t *testing.T) {
	const before, after, partitions = "template-fields", "template-keys", 12
	c := servertest.SharedKafka(t)
	c.CreateTopic(t, before, 1, 1)
	c.CreateTopic(t, after, partitions, 1)
	random := rand.New(rand.NewPCG(1, 1))
	at := time.Now() // With a single bucket, spread predicts the loads of the whole topic.
	csv := []byte("time,customer,order\n")
	var records []*kgo.Record
	var keys []string
	for range 5000 {
		customer, order := fmt.Sprint("c", int(10*random.ExpFloat64())), random.IntN(1e6)
		csv = fmt.Appendf(csv, "%d,%s,%d\n", at.UnixMilli(), customer, order)
		value := fmt.Appendf(nil, `{"customer":%q,"order":%d}`, customer, order)
		records = append(records, &kgo.Record{Topic: before, Timestamp: at, Value: value})
		keys = append(keys, fmt.Sprintf("%s:%d-%d", customer, order%8, at.Unix()/3600))
	}
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "orders.csv"), string(csv))
	assert.NilError(t, c.Client.ProduceSync(t.Context(), records...).FirstErr())
	c.Produce(t, "java", after, keys)

	type load struct{ Records int64 }
	measured := make([]load, partitions)
	ends, err := c.Admin.ListEndOffsets(t.Context(), after)
	assert.NilError(t, err)
	ends.Each(func(o kadm.ListedOffset) { measured[o.Partition].Records = o.Offset })
	for _, input := range []string{"orders.csv", "kafka://" + c.Addr + "/" + before} {
		predicted := quickResult[struct{ Results []struct{ Load []load } }](t, dir,
			"spread %s -p %d --key '{customer}:{order%%8}-{time/1h}'", input, partitions)
		assert.DeepEqual(t, predicted.Results[0].Load, measured)
	}
}
