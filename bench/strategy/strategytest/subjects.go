package strategytest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
)

// A Subject is a strategy to benchmark.
type Subject struct {
	Name     string            // follows "strategy=" in the name of a benchmark; by default, [strategy.Label] without sizes
	Strategy strategy.Strategy // required
	For      []Problem         // the subject runs only on workloads with one of these; nil means on all
	Needs    *Needs            // appears beside the name on the page of keyspread compare; may be nil
}

// Needs says what a team must have in order to deploy a strategy.
type Needs struct {
	List        bool // the hot keys or the large tenants, in advance
	Partitioner bool // a partitioner of its own, in place of the stock one, in every producer
}

// Builtin returns key hashing, the jump hash, threads in the consumers, the usual ways to place hot keys, and the
// protections against a noisy tenant. Each has its default sizes. Share groups are left out.
func Builtin() []Subject {
	// A strategy with a list runs only where there is something to list. The others cannot know that no key is hot.
	listed := []Problem{HotKeys, Flood, Growth}
	unlisted := []Problem{Even, HotKeys, MovingKeys, Flood, Growth}
	tenants := []Problem{NoisyTenant}
	return []Subject{
		{Strategy: &strategy.KeyHash{}, Needs: &Needs{}},
		{Strategy: strategy.Partitioner{Client: partition.Jump()}, For: []Problem{Growth}, Needs: &Needs{Partitioner: true}},
		// Threads keep the placement of key hashing. The workloads with hot keys show both where they help and where they cannot.
		{Strategy: &strategy.Threads{}, For: []Problem{HotKeys}, Needs: &Needs{}},
		{Strategy: &strategy.Pinned{}, For: listed, Needs: &Needs{List: true, Partitioner: true}},
		{Strategy: &strategy.Isolated{}, For: listed, Needs: &Needs{List: true, Partitioner: true}},
		form("isolated-topic", listed, Needs{List: true}),
		{Strategy: &strategy.Salted{}, For: listed, Needs: &Needs{List: true}},
		form("salted-chosen", listed, Needs{List: true}),
		form("salted-online", unlisted, Needs{}),
		{Strategy: &strategy.Overflow{}, For: unlisted, Needs: &Needs{Partitioner: true}},
		{Strategy: &strategy.TwoChoices{}, For: unlisted, Needs: &Needs{Partitioner: true}},
		{Strategy: &strategy.WChoices{}, For: unlisted, Needs: &Needs{Partitioner: true}},
		{Strategy: &strategy.RoundRobin{}, For: unlisted, Needs: &Needs{}},
		{Strategy: &strategy.Quota{}, For: tenants, Needs: &Needs{}},
		{Strategy: &strategy.FairQueue{}, For: tenants, Needs: &Needs{}},
		{Strategy: &strategy.Dedicated{}, For: tenants, Needs: &Needs{List: true}},
		{Strategy: &strategy.ShuffleShard{}, For: tenants, Needs: &Needs{Partitioner: true}},
		{Strategy: &strategy.PerTenant{}, For: tenants, Needs: &Needs{List: true, Partitioner: true}},
	}
}

// form returns the subject for one of [strategy.Forms].
func form(name string, problems []Problem, needs Needs) Subject {
	forms := strategy.Forms()
	i := slices.IndexFunc(forms, func(k strategy.Kind) bool { return k.Name == name })
	return Subject{Name: name, Strategy: forms[i].Default, For: problems, Needs: &needs}
}

func (s Subject) name() string {
	return nameInBenchmark(cmp.Or(s.Name, strategy.ShortLabel(s.Strategy)))
}

// nameInBenchmark replaces spaces, as package testing does, and slashes, which would start another part of the name.
func nameInBenchmark(name string) string {
	return strings.ReplaceAll(strings.Join(strings.Fields(name), "_"), "/", "_")
}

func (s Subject) suits(w Workload) bool {
	return s.For == nil || slices.Contains(s.For, cmp.Or(w.Problem, HotKeys))
}

// partitioner returns the client of a subject that only replaces the hash, and otherwise nil.
func (s Subject) partitioner() *partition.Client {
	switch p := s.Strategy.(type) {
	case strategy.Partitioner:
		return cmp.Or(p.Client, partition.Topic{}.WithDefaults().Client)
	case *strategy.Partitioner:
		return Subject{Strategy: *p}.partitioner()
	}
	return nil
}

// isFunc reports whether the subject is a caller's function or franz-go partitioner.
func (s Subject) isFunc() bool { return s.partitioner() != nil && s.partitioner().IsFunc() }

// on returns the experiment in which the subject runs alone.
func (s Subject) on(w Workload) *bench.Experiment {
	e := w.Experiment
	e.Strategies = []strategy.Strategy{s.Strategy}
	// A consistent hash saves moves only if the topic has used it before. The switch to another hash moves most keys.
	if w.Problem == Growth {
		e.Topic.Client = cmp.Or(s.partitioner(), e.Topic.Client)
	}
	return &e
}
