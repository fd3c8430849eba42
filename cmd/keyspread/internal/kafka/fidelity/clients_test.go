//go:build kafka

package fidelity

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/partition"
)

// A delivery is one record, with its first processing.
type delivery struct {
	key        string
	sent       time.Time
	consumer   int
	start, end time.Time // zero until it is processed
}

// A system is the topic, the producers and the group of a lagCase.
type system struct {
	lagCase
	*lab
	t     *testing.T
	topic string // also names the group
	dir   string

	java    io.Writer     // commands for Clients.java
	answers chan struct{} // closed when it exits

	producerProperties, consumerProperties []string
	consumers, threads                     int
	stopGo                                 []func()

	mu         sync.Mutex
	sending    bool
	hotKeys    []string
	suffixes   int        // if positive, the key is {key}:{random%suffixes}
	deliveries []delivery // by ID
	processed  int
}

// newSystem starts the group, and then the traffic.
func newSystem(t *testing.T, l *lab, c lagCase, topic string, seed uint64) *system {
	s := &system{lagCase: c, lab: l, t: t, topic: topic, dir: t.TempDir(), threads: 1, answers: make(chan struct{})}
	s.producerProperties = []string{"bootstrap.servers=" + l.Addr}
	s.consumerProperties = append([]string{"bootstrap.servers=" + l.Addr, "group.id=" + topic}, c.consumer...)
	l.CreateTopic(t, topic, c.partitions, 1)
	if c.inGo {
		l.CreateTopic(t, topic+".dlt", 1, 1)
	}
	s.startJava()
	s.startConsumers(c.partitions)
	// With the default of auto.offset.reset, a consumer skips what was sent before it found its position.
	s.await("a position in every partition", func() bool {
		offsets, err := l.Admin.FetchOffsets(t.Context(), topic)
		return c.inGo || err == nil && len(offsets[topic]) == c.partitions
	})
	s.heat(0)
	s.startProducers()
	var sender sync.WaitGroup
	sender.Go(func() { s.send(rand.New(rand.NewPCG(seed, 0))) })
	t.Cleanup(sender.Wait)
	return s
}

func (s *system) startJava() {
	cmd := servertest.JavaWith(s.t, s.classPath, "Clients", s.topic)
	cmd.Dir = s.dir
	cmd.Stderr = os.Stderr
	var err error
	s.java, err = cmd.StdinPipe()
	assert.NilError(s.t, err)
	out, err := cmd.StdoutPipe()
	assert.NilError(s.t, err)
	assert.NilError(s.t, cmd.Start())
	s.t.Cleanup(func() { cmd.Wait() })
	go func() {
		defer close(s.answers)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var id, member int
			var start, end int64
			if lines.Text() == "ok" {
				s.answers <- struct{}{}
			} else if _, err := fmt.Sscan(lines.Text(), &id, &member, &start, &end); err == nil {
				s.complete(id, member, time.Unix(0, start), time.Unix(0, end))
			} else {
				fmt.Fprintln(os.Stderr, s.topic, lines.Text())
			}
		}
	}()
}

// tell runs a command of Clients.java.
func (s *system) tell(fields ...string) {
	fmt.Fprintln(s.java, strings.Join(fields, "\t"))
	_, ok := <-s.answers
	assert.Assert(s.t, ok, "Clients.java has exited at %q", fields)
}

func (s *system) complete(id, member int, start, end time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := &s.deliveries[id]; d.end.IsZero() {
		*d = delivery{key: d.key, sent: d.sent, consumer: member, start: start, end: end}
		s.processed++
	}
}

// heat replaces the hot keys with ones that hash to the given partition of the original topic.
func (s *system) heat(at int) {
	java, err := partition.Lookup("java")
	assert.NilError(s.t, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hotKeys = nil
	for i := 0; len(s.hotKeys) < len(s.hot); i++ {
		if key := fmt.Sprint("hot-", i); java.Place([]byte(key), s.partitions) == partition.Placement(at) {
			s.hotKeys = append(s.hotKeys, key)
		}
	}
}

func (c lagCase) totalRate() float64 {
	total := c.rate
	for _, rate := range c.hot {
		total += rate
	}
	return total
}

// send makes Poisson arrivals with exponential processing times until the test ends. Stopped producers miss theirs.
func (s *system) send(random *rand.Rand) {
	for next := time.Now(); s.t.Context().Err() == nil; {
		next = next.Add(time.Duration(random.ExpFloat64() / s.totalRate() * 1e9))
		time.Sleep(time.Until(next))
		work := time.Duration(random.ExpFloat64() * float64(meanWork))
		key := fmt.Sprint("user-", random.IntN(500))
		producer := random.IntN(cmp.Or(s.producers, 1))
		draw := random.Float64() * s.totalRate()

		s.mu.Lock()
		for i, rate := range s.hot {
			if 0 <= draw && draw < rate {
				key = s.hotKeys[i]
			}
			draw -= rate
		}
		if s.suffixes > 0 {
			key = fmt.Sprint(key, ":", random.IntN(s.suffixes))
		}
		id := len(s.deliveries)
		if s.sending {
			s.deliveries = append(s.deliveries, delivery{key: key, sent: time.Now()})
			fmt.Fprintf(s.java, "send\t%d\t%s\t%d %d\n", producer, key, id, work)
		}
		s.mu.Unlock()
	}
}

// startProducers starts the producers, or restarts them one at a time.
func (s *system) startProducers() {
	for i := range cmp.Or(s.producers, 1) {
		s.tell(slices.Concat([]string{"producer", fmt.Sprint(i)}, s.producerProperties)...)
	}
	s.setSending(true)
}

func (s *system) stopProducers() {
	s.setSending(false)
	s.tell("stop-producers")
}

func (s *system) setSending(sending bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sending = sending
}

// startConsumers adds members until the group has n.
func (s *system) startConsumers(n int) {
	for ; s.consumers < n; s.consumers++ {
		if s.inGo {
			s.startGoConsumer(s.consumers)
		} else {
			s.tell(append([]string{"consumer"}, s.consumerProperties...)...)
		}
	}
}

func (s *system) stopConsumers() {
	for _, stop := range s.stopGo {
		stop()
	}
	s.tell("stop-consumers")
	s.consumers = 0
}

func (s *system) startGoConsumer(member int) {
	options := []kgo.Opt{kgo.SeedBrokers(s.Addr)}
	for _, property := range s.consumerProperties {
		switch name, value, _ := strings.Cut(property, "="); {
		case name == "bootstrap.servers", name == "group.id":
		case strings.Contains(name, ".messaging."): // SmallRye's are the Java counterpart of Config.Concurrency.
		case property == "auto.offset.reset=earliest": // That is the default of franz-go.
		case name == "metadata.max.age.ms":
			age, err := time.ParseDuration(value + "ms")
			assert.NilError(s.t, err)
			options = append(options, kgo.MetadataMaxAge(age))
		default:
			s.t.Fatalf("the Go consumer has no counterpart of %s", property)
		}
	}
	store, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}})
	assert.NilError(s.t, err)
	var overslept atomic.Int64 // Later records make up for it, as in Clients.java.
	process := func(_ context.Context, r consumer.Record) error {
		var id int
		var work int64
		if _, err := fmt.Sscan(string(r.Value), &id, &work); err != nil {
			return err
		}
		start := time.Now()
		due := start.Add(time.Duration(work - overslept.Swap(0)))
		time.Sleep(time.Until(due))
		end := time.Now()
		overslept.Add(int64(end.Sub(due)))
		s.complete(id, member, start, end)
		return nil
	}
	config := consumer.Config{
		Group: s.topic, Topics: []string{s.topic}, DeadLetterTopic: s.topic + ".dlt", Concurrency: s.threads,
		Logger:   slog.New(slog.NewTextHandler(s.t.Output(), nil)),
		DedupKey: func(_ context.Context, r *kgo.Record) (dedup.Key, error) { return r.Value, nil },
		Handler:  consumer.AtLeastOnce(store, dedup.FailClosed, process),
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { assert.Check(s.t, consumer.Run(ctx, config, options...)) })
	s.t.Cleanup(running.Wait)
	s.stopGo = append(s.stopGo, func() {
		cancel()
		running.Wait()
	})
}

// counts returns the number of records that were sent, and of those that are not processed yet.
func (s *system) counts() (sent, backlog int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.deliveries), len(s.deliveries) - s.processed
}

// since returns the records from an ID on.
func (s *system) since(id int) []delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.deliveries[id:])
}

func (s *system) await(what string, condition func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(4 * time.Minute); !condition(); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			sent, backlog := s.counts()
			s.t.Fatalf("gave up waiting for %s, with %d of %d records not processed", what, backlog, sent)
		}
	}
}

// awaitTraffic waits until the producers have sent the records of a period.
func (s *system) awaitTraffic(period time.Duration) {
	before, _ := s.counts()
	s.await("traffic", func() bool {
		sent, _ := s.counts()
		return float64(sent-before) >= period.Seconds()*s.totalRate()
	})
}

// awaitCommits waits until the group has committed the end of every partition.
func (s *system) awaitCommits() {
	s.await("a lag of 0", func() bool {
		commits, commitErr := s.Admin.FetchOffsets(s.t.Context(), s.topic)
		ends, endErr := s.Admin.ListEndOffsets(s.t.Context(), s.topic)
		done := cmp.Or(commitErr, endErr, ends.Error()) == nil
		ends.Each(func(end kadm.ListedOffset) { done = done && commits[s.topic][end.Partition].At == end.Offset })
		return done
	})
}
