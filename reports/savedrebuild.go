package reports

import (
	"fmt"
	"io"

	"github.com/keyspread/keyspread/bench/study/rebuild"
)

// Saved results of rebuilds.
type (
	// SavedRebuild is how long a read model takes to rebuild.
	SavedRebuild struct{ *rebuild.Result }
	// SavedRebuildAdvice is whether an event log or a changefeed fits.
	SavedRebuildAdvice struct{ *rebuild.Advice }
)

// Write renders the rebuild, see [Rebuild].
func (s SavedRebuild) Write(w io.Writer, f Format) error { return writeSaved(w, f, s.Result, Rebuild) }

// Write renders the advice, see [RebuildAdvice].
func (s SavedRebuildAdvice) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.Advice, RebuildAdvice)
}

var (
	loadRebuild       = loadDedup(checkRebuild, func(r *rebuild.Result) Result { return SavedRebuild{r} })
	loadRebuildAdvice = loadDedup(checkRebuildAdvice, func(a *rebuild.Advice) Result { return SavedRebuildAdvice{a} })
)

func checkRebuild(r *rebuild.Result) error {
	if r.Backlog < 1 || r.Backlog > r.Events || len(r.Times) == 0 {
		return fmt.Errorf("backlog is %d of %d events, with %d times", r.Backlog, r.Events, len(r.Times))
	}
	return checkModelled(r.Basis)
}

func checkRebuildAdvice(a *rebuild.Advice) error {
	if a.Fits != rebuild.EventLog && a.Fits != rebuild.ChangeFeed {
		return unknown("fits", a.Fits)
	}
	return checkModelled(a.Basis)
}

func (s SavedRebuild) heading() string { return "Rebuild: " + s.Scenario }

func (s SavedRebuild) facts() []string {
	return []string{fmt.Sprintf("%s for each worker, random seed %d", perSecond(s.Rate), s.RandomSeed), s.Basis}
}

func (s SavedRebuild) summary() []string {
	list := []string{rebuildTitle(s.Result)}
	for _, t := range s.Times {
		if t.Partitions == s.Partitions {
			list = append(list, fmt.Sprintf("%s: %s on %s, bounded by partition %d", s.Scenario, Seconds(t.Seconds), Plural(int64(t.Partitions), "partition"), t.Hottest))
		}
	}
	return list
}

func (s SavedRebuildAdvice) heading() string { return "Event log or changefeed: " + s.Scenario }

func (s SavedRebuildAdvice) facts() []string { return []string{s.Basis} }

func (s SavedRebuildAdvice) summary() []string { return []string{adviceTitle(s.Advice)} }
