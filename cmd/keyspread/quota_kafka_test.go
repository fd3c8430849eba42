//go:build kafka

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/partition/deploy/examples/producer"
	"github.com/keyspread/keyspread/tenancy"
)

const (
	surgePartitions = 4
	surgeWork       = 10 * time.Millisecond
	surgeLength     = 12 * time.Second
)

// TestKafkaQuota sends surges through the producer of the guide noisy-tenant, and as a control through a plain client.
func TestKafkaQuota(t *testing.T) {
	broker := servertest.SharedKafka(t)
	var cases sync.WaitGroup // The runs mostly sleep, so they need not wait for a core as parallel tests do.
	for noisy, factor := range map[string]float64{"large": 10, "small0": 20} {
		cases.Go(func() {
			t.Run(noisy, func(t *testing.T) { testSurge(t, broker, noisy, factor) })
		})
	}
	cases.Wait()
}

func testSurge(t *testing.T, broker *servertest.Cluster, noisy string, factor float64) {
	limited := newSurgeRun(t, broker, "quota-"+noisy)
	control := newSurgeRun(t, broker, "no-quota-"+noisy)
	p, err := producer.New(planQuotas(t, limited.topic), limited.topic, 1, time.Second, kgo.SeedBrokers(broker.Addr))
	assert.NilError(t, err)
	plain, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr), kgo.DefaultProduceTopic(control.topic))
	assert.NilError(t, err)
	defer plain.Close()
	limited.send = p.Send
	control.send = func(_ string, key, value []byte, done func(*kgo.Record, error)) error {
		plain.Produce(t.Context(), kgo.KeySliceRecord(key, value), done)
		return nil
	}

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	limited.warmUp(ctx)
	control.warmUp(ctx)
	var senders sync.WaitGroup
	for seed, tenant := range surgeTenants() {
		if tenant.name == noisy {
			tenant.rate *= factor
		}
		senders.Go(func() { tenant.sendTo(uint64(seed), limited, control) })
	}
	senders.Wait()
	assert.NilError(t, p.Close(ctx))
	assert.NilError(t, plain.Flush(ctx))
	with, without := limited.finish(ctx, noisy), control.finish(ctx, noisy)

	assert.Check(t, len(limited.refused) == 1 && limited.refused[noisy] > 0, "refused: %v", limited.refused)
	// A busy machine delays every record, so the measure is the control, and not a fixed time.
	assert.Check(t, without > surgeLength/2)
	assert.Check(t, with < without/4)
}

type surgeTenant struct {
	name string
	keys int
	rate float64
}

// surgeTenants returns 200 records per second, which is half of what the consumers can handle.
func surgeTenants() []surgeTenant {
	tenants := []surgeTenant{{"large", 100, 100}}
	for i := range 10 {
		tenants = append(tenants, surgeTenant{fmt.Sprint("small", i), 1, 10})
	}
	return tenants
}

func (s surgeTenant) key(i int) string { return fmt.Sprintf("%s-%d", s.name, i) }

// sendTo offers the same Poisson arrivals to all runs.
func (s surgeTenant) sendTo(seed uint64, runs ...*surgeRun) {
	random := rand.New(rand.NewPCG(seed, 1))
	due := time.Now()
	for range int(s.rate * surgeLength.Seconds()) {
		if time.Since(due) > time.Second/2 { // Catching up after a stall of the machine would be a second surge.
			due = time.Now()
		}
		due = due.Add(time.Duration(random.ExpFloat64() / s.rate * float64(time.Second)))
		time.Sleep(time.Until(due))
		key := s.key(random.IntN(s.keys))
		for _, run := range runs {
			run.offer(s.name, key)
		}
	}
}

// planQuotas returns the path of a plan for the traffic without a surge.
func planQuotas(t *testing.T, topic string) string {
	table := "key,count,tenant\n"
	for _, tenant := range surgeTenants() {
		for i := range tenant.keys {
			table += fmt.Sprintf("%s,%.0f,%s\n", tenant.key(i), 3600*tenant.rate/float64(tenant.keys), tenant.name)
		}
	}
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "keys.csv"), table)
	t.Log(shell(t, dir, fmt.Sprintf("keyspread plan keys.csv --topic %s -p %d --rate 200/s --processing-time %v "+
		"--choice quota -o plan.json", topic, surgePartitions, surgeWork)))
	return filepath.Join(dir, "plan.json")
}

// A surgeRun is a topic with one consumer for each partition.
type surgeRun struct {
	t     *testing.T
	topic string
	send  func(tenant string, key, value []byte, done func(*kgo.Record, error)) error

	mu                sync.Mutex
	pending           int
	accepted, handled map[string][]string        // the values of each key, in order
	refused           map[string]int             // by tenant
	latencies         map[string][]time.Duration // by tenant, from before the quota to the end of the handler
}

func newSurgeRun(t *testing.T, broker *servertest.Cluster, topic string) *surgeRun {
	broker.CreateTopic(t, topic, surgePartitions, 1)
	r := &surgeRun{
		t: t, topic: topic, accepted: map[string][]string{}, handled: map[string][]string{},
		refused: map[string]int{}, latencies: map[string][]time.Duration{},
	}
	var consumers sync.WaitGroup
	t.Cleanup(consumers.Wait)
	for p := range int32(surgePartitions) {
		own := map[string]map[int32]kgo.Offset{topic: {p: kgo.NewOffset().At(0)}}
		client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr), kgo.ConsumePartitions(own))
		assert.NilError(t, err)
		consumers.Go(func() { r.consume(client) })
	}
	return r
}

func (r *surgeRun) offer(tenant, key string) {
	value := fmt.Sprintln(tenant, time.Now().UnixNano())
	err := r.send(tenant, []byte(key), []byte(value), func(_ *kgo.Record, err error) { assert.Check(r.t, err) })
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		assert.Check(r.t, errors.Is(err, tenancy.ErrOverQuota), "%v", err)
		r.refused[tenant]++
		return
	}
	r.accepted[key] = append(r.accepted[key], value)
	r.pending++
}

// consume works to a schedule, so that late wake-ups on a busy machine do not lower the consumer's throughput.
func (r *surgeRun) consume(client *kgo.Client) {
	defer client.Close()
	for ctx := r.t.Context(); ctx.Err() == nil; {
		records := client.PollFetches(ctx).Records()
		due := time.Now()
		for _, record := range records {
			due = due.Add(surgeWork)
			time.Sleep(time.Until(due))
			r.handle(string(record.Key), string(record.Value))
		}
	}
}

func (r *surgeRun) handle(key, value string) {
	var tenant string
	var sent int64
	_, err := fmt.Sscan(value, &tenant, &sent)
	assert.Check(r.t, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handled[key] = append(r.handled[key], value)
	r.latencies[tenant] = append(r.latencies[tenant], time.Since(time.Unix(0, sent)))
	r.pending--
}

func (r *surgeRun) isDrained() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pending <= 0
}

func (r *surgeRun) drain(ctx context.Context) {
	for !r.isDrained() {
		assert.NilError(r.t, ctx.Err(), "records of %s are missing", r.topic)
		time.Sleep(100 * time.Millisecond)
	}
}

// warmUp keeps the time that the clients need to connect out of the latencies.
func (r *surgeRun) warmUp(ctx context.Context) {
	for i := range 10 * surgePartitions {
		r.offer("warm-up", fmt.Sprint(i))
	}
	r.drain(ctx)
	clear(r.latencies)
}

// finish checks that each accepted record arrives once and in its key's order. It returns the other tenants' p99 latency.
func (r *surgeRun) finish(ctx context.Context, noisy string) time.Duration {
	r.drain(ctx)
	assert.DeepEqual(r.t, r.handled, r.accepted)
	var others []time.Duration
	for tenant, latencies := range r.latencies {
		if tenant != noisy {
			others = append(others, latencies...)
		}
	}
	slices.Sort(others)
	p99 := others[len(others)*99/100]
	r.t.Logf("%s: of the surge, %d records arrived and %d were refused; the other %d had a p99 latency of %v",
		r.topic, len(r.latencies[noisy]), r.refused[noisy], len(others), p99.Round(time.Millisecond))
	return p99
}
