package rebuildcmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"gotest.tools/v3/assert"
)

// The estimate assumes that one worker per partition rebuilds the same read model as a single
// worker. This file tests that on a small projection, together with the cases in which it is false.

type event struct{ number, entity, session, value int }

// history returns events numbered from 1, for 20 entities with 4 sessions each.
func history(n int) []event {
	random := rand.New(rand.NewPCG(1, 1))
	events := make([]event, n)
	for i := range events {
		events[i] = event{i + 1, random.IntN(20), random.IntN(4), random.IntN(1000)}
	}
	return events
}

// A state depends on the order of its entity's events.
type state struct{ events, fold int }

type readModel struct {
	projection int // version of the code that built it
	position   int // number of the last event
	states     map[int]state
}

// digest returns Σ SHA-256(entity, state) modulo 2²⁵⁶.
func (m readModel) digest() string {
	sum := new(big.Int)
	for entity, s := range m.states {
		hash := sha256.Sum256(fmt.Append(nil, entity, s))
		sum.Add(sum, new(big.Int).SetBytes(hash[:]))
	}
	return sum.Mod(sum, new(big.Int).Lsh(big.NewInt(1), 256)).Text(16)
}

// A replay with zero values reads one partition from the start, with one worker.
type replay struct {
	partitions, workers int
	projection          int
	snapshot            *readModel
	bySession           bool // the key is the session instead of the entity
	redeliver           bool // every 100th event arrives twice
	checkpoint          bool // a worker skips what it has already applied
}

var errOtherProjection = errors.New("the snapshot belongs to another projection")

func (r replay) run(events []event) (readModel, error) {
	m := readModel{r.projection, len(events), map[int]state{}}
	if r.snapshot != nil {
		if r.snapshot.projection != r.projection {
			return readModel{}, errOtherProjection
		}
		m.states, events = maps.Clone(r.snapshot.states), events[r.snapshot.position:]
	}
	var mu sync.Mutex
	apply := func(e event) {
		mu.Lock()
		defer mu.Unlock()
		s := m.states[e.entity]
		m.states[e.entity] = state{s.events + 1, 31*s.fold + e.value}
	}
	partitions := make(chan []event)
	var workers sync.WaitGroup
	for range max(1, r.workers) {
		workers.Go(func() {
			for delivered := range partitions {
				position := 0
				for _, e := range delivered {
					if !r.checkpoint || e.number > position {
						apply(e)
					}
					position = e.number
				}
			}
		})
	}
	for _, delivered := range r.deliver(events) {
		partitions <- delivered
	}
	close(partitions)
	workers.Wait()
	return m, nil
}

// deliver returns the events that each partition delivers.
func (r replay) deliver(events []event) [][]event {
	partitions := make([][]event, max(1, r.partitions))
	for _, e := range events {
		key := entityKey(e.entity)
		if r.bySession {
			key = fmt.Appendf(key, "/%d", e.session)
		}
		p, _ := client.Place(key, len(partitions)).Partition()
		partitions[p] = append(partitions[p], e)
		if r.redeliver && e.number%100 == 0 {
			partitions[p] = append(partitions[p], e)
		}
	}
	return partitions
}

func (r replay) must(t *testing.T, events []event) readModel {
	t.Helper()
	m, err := r.run(events)
	assert.NilError(t, err)
	return m
}

// A replay gives the same state with any number of partitions and workers, and from a snapshot, as long as each event
// counts once and the events of each entity stay in order.
func TestDigests(t *testing.T) {
	events := history(1000)
	reference := replay{}.must(t, events).digest()
	halfway := replay{partitions: 3}.must(t, events[:500])
	for r, same := range map[replay]bool{
		{}:                               true,
		{partitions: 8}:                  true,
		{partitions: 8, workers: 8}:      true,
		{partitions: 37, workers: 8}:     true,
		{snapshot: &halfway}:             true,
		{redeliver: true}:                false,
		{partitions: 8, bySession: true}: false,

		{partitions: 8, workers: 8, redeliver: true, checkpoint: true}: true,
	} {
		assert.Equal(t, r.must(t, events).digest() == reference, same, "%+v", r)
	}
	_, err := replay{projection: 1, snapshot: &halfway}.run(events)
	assert.ErrorIs(t, err, errOtherProjection)
}

// A read model counts redelivered events twice, unless it has a checkpoint.
func TestDuplicates(t *testing.T) {
	for checkpoint, want := range map[bool]int{false: 1010, true: 1000} {
		m := replay{partitions: 8, redeliver: true, checkpoint: checkpoint}.must(t, history(1000))
		counted := 0
		for _, s := range m.states {
			counted += s.events
		}
		assert.Equal(t, counted, want)
	}
}

// An event log gives the state at any time. CDC gives it only within the retention, and that
// share of the questions is the history coverage.
func TestStateAsOf(t *testing.T) {
	s := ledger(t, "cdc.retention=1y")
	const days = 1825
	events := history(days) // one a day
	type rowChange struct {
		day, entity int
		before      state
	}
	var retained []rowChange
	oldest := days - int(s.CDC.Retention)
	rows := replay{}.must(t, events[:oldest]).states
	for _, e := range events[oldest:] {
		before := rows[e.entity]
		retained = append(retained, rowChange{e.number, e.entity, before})
		rows[e.entity] = state{before.events + 1, 31*before.fold + e.value}
	}
	// fromCDC undoes the retained changes, starting with the current rows.
	fromCDC := func(day int) (m readModel, available bool) {
		if day < retained[0].day-1 {
			return readModel{}, false
		}
		m.states = maps.Clone(rows)
		for _, c := range slices.Backward(retained) {
			if c.day > day {
				m.states[c.entity] = c.before
			}
		}
		return m, true
	}
	var asked, answered float64
	for day := 0; day < days; day += 5 {
		asked++
		if m, available := fromCDC(day); available {
			answered++
			assert.Equal(t, m.digest(), replay{}.must(t, events[:day]).digest(), "day %d", day)
		}
	}
	coverage := s.coverage(nil, weighIntents(s.History.Intents, false))
	checkWithinAbs(t, "history", coverage.History, answered/asked, 1e-12)
}
