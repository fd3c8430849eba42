package deploy_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/fault"
)

func consistent(f func(*kgo.Record, int) int) kgo.Partitioner {
	return kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int { return f })
}

func TestFromKgo(t *testing.T) {
	java := partition.Topic{}.WithDefaults().Client
	for _, p := range []kgo.Partitioner{kgo.StickyKeyPartitioner(nil), kgo.UniformBytesPartitioner(64<<10, true, true, nil)} {
		client, err := deploy.FromKgo("mine", p, "orders")
		assert.NilError(t, err)
		for n := 1; n < 200; n++ {
			for _, key := range [][]byte{nil, {}, fmt.Append(nil, n)} {
				assert.Equal(t, client.Place(key, n), java.Place(key, n))
			}
		}
	}
	client, err := deploy.FromKgo("mine", consistent(func(r *kgo.Record, _ int) int { return len(r.Topic) }), "orders")
	assert.NilError(t, err)
	assert.Equal(t, client.Place(nil, 12).String(), "6")
}

// claimsKeys requires consistency, and does not give it.
type claimsKeys struct{ batches int }

func (c *claimsKeys) ForTopic(string) kgo.TopicPartitioner { return c }
func (c *claimsKeys) RequiresConsistency(*kgo.Record) bool { return true }
func (c *claimsKeys) Partition(_ *kgo.Record, n int) int   { return c.batches % n }
func (c *claimsKeys) OnNewBatch()                          { c.batches++ }

func TestFromKgoRefusesWhatKeysDoNotDecide(t *testing.T) {
	place := func(p kgo.Partitioner) (err error) {
		client, err := deploy.FromKgo("mine", p, "orders")
		defer fault.Recover(&err)
		if err == nil {
			client.Place([]byte("a"), 12)
		}
		return err
	}
	byValue := consistent(func(r *kgo.Record, n int) int { return int(r.Value[0]) % n })
	for want, list := range map[string][]kgo.Partitioner{
		"nil":          {nil, (*claimsKeys)(nil), kgo.BasicConsistentPartitioner(nil)},
		"out of range": {kgo.ManualPartitioner()},
		"and then":     {byValue, new(claimsKeys)},
		"RequiresConsistency is false": {
			kgo.RoundRobinPartitioner(), kgo.StickyPartitioner(), kgo.LeastBackupPartitioner(),
			kgo.UniformBytesPartitioner(1, true, false, nil),
		},
	} {
		for _, p := range list {
			assert.ErrorContains(t, place(p), want)
		}
	}
}

func TestPlanForAFunction(t *testing.T) {
	p := &deploy.Plan{Schema: deploy.Schema, Partitions: 4}
	p.SetClient(partition.FromFunc("java", func(key []byte, _ int) int { return len(key) }))
	running, err := p.Partitioner(deploy.Options{Logger: slog.New(slog.DiscardHandler)})
	assert.NilError(t, err)
	for key, want := range map[string]int{"a": 1, "ab": 2, "abc": 3, "too long": -1} {
		assert.Equal(t, running.ForTopic("orders").Partition(&kgo.Record{Key: []byte(key)}, 4), want)
	}
	file, err := json.Marshal(p)
	assert.NilError(t, err)
	_, err = deploy.Load(bytes.NewReader(file))
	assert.ErrorContains(t, err, "set Plan.Custom")
}
