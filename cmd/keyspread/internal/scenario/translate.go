package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// The errors of the library name Go fields. This file restates them in the terms of a scenario.

// moved lists the fields of a bench.Experiment that have another place in a [Scenario]. The first match applies.
var moved = []struct{ from, to string }{
	{"Traffic.Users.Top", "Workload.TopKey"},
	{"Traffic.Tenants.Top", "Workload.TopTenant"},
	{"Traffic.Keys", "Workload.Profile"},
	{"Traffic.Trace", "Workload.Replay.Trace"},
	{"Traffic.Speed", "Workload.Replay.Speed"},
	{"Traffic", "Workload"},
	{"Warmup", "Workload.Warmup"},
	{"Peak", "Workload.Peak"},
	{"PartitionsToday", "Topic.PartitionsToday"},
	{"Group.Consumers", "Consumers.Count"},
	{"Group.Stops", "Consumers.Changes"},
	{"Group.Speeds", "Consumers.Changes"},
	{"Group", "Consumers"},
	{"Kafka.Concurrency", "Consumers.Threads"},
	{"Kafka.Share", ""},
}

// A blame is the Field and the Other of an error, without list indexes. They are in an experiment or in a strategy.
type blame struct{ field, other string }

const (
	addTopic = "add topic: hot"
	useUsers = `use either a profile, a replay, or users: {count: 1000000, distribution: "zipf:1.05"}`
	useRate  = "use a value such as 50000/s"
	useSize  = "use a value such as 512B"
)

// fixes replaces the library's advice with something that can be pasted into a file.
var fixes = map[blame]string{
	{"Traffic.Users", ""}:                      useUsers,
	{"Traffic.Sessions", ""}:                   "add sessions: {records: 20}",
	{"Traffic.Groups", ""}:                     `add groups: {count: 30, distribution: "zipf:1"}`,
	{"Traffic.Tenants", ""}:                    addTenants,
	{"Traffic.Rate", ""}:                       useRate,
	{"Traffic.Hot[].Rate", ""}:                 useRate,
	{"Traffic.Trends.Rate", ""}:                useRate,
	{"Traffic.Sizes", ""}:                      useSize,
	{"Traffic.Sizes.Min", ""}:                  useSize,
	{"Traffic.Sizes.Max", ""}:                  useSize,
	{"Traffic.Sizes.Max", "Traffic.Sizes.Min"}: "swap min and max",
	{"Group.Service.Rate", "Traffic.Sizes"}:    "add workload.sizes: {fixed: 1kB}, or use a record rate",
	{"Group.Threads", "Group.IdealQueues"}:     "use the Kafka model",

	{"Above", ""}:                "use a value such as 500/s or 1%",
	{"Window", "Detect"}:         "add detect: online",
	{"Detect", "Above"}:          "replace top or keys with above: 500/s",
	{"Detect", "Topic"}:          addTopic,
	{"Consumers", "Topic"}:       addTopic,
	{"Partitions", "Topic"}:      addTopic,
	{"TopicSalts", "Topic"}:      addTopic,
	{"Table[]", ""}:              "give the table to salted",
	{"KeyRate", "PartitionRate"}: "set both keyRate and partitionRate",
	{"Buffer", "Fair"}:           "set fair: true, or remove buffer",
	{"Over", "At"}:               "set over: delay or at: producers",
	{"Rate", "At"}:               "use a value such as 500/s",
	{"Rate", ""}:                 "use a value such as 5/s",
}

var listIndex = regexp.MustCompile(`\[\d+]`)

// restate returns an error of the library for a path in the file.
func restate(e *finding.FieldError, path string) *finding.FieldError {
	fix := fixes[blame{listIndex.ReplaceAllString(e.Field, "[]"), e.Other}]
	return &finding.FieldError{Field: path, Problem: e.Problem, Fix: cmp.Or(fix, e.Fix), Err: e.Err}
}

// Translate implements config.Translator.
func (*Spec) Translate(checker any, e *finding.FieldError) *finding.FieldError {
	field := config.PathOf(checker, e.Field)
	switch {
	case errors.Is(e, finding.ErrExclusive):
		return finding.Invalid("", e.Fix, "%s cannot be combined with %s", field, config.PathOf(checker, e.Other))
	case errors.Is(e, strategy.ErrNoSelection):
		return finding.Invalid("", "add top: 3 or tenants: [tenant-0]", "%s", e.Problem)
	}
	return restate(e, field)
}

// explain restates an error of an experiment that shows only during a run, when the file is no longer at hand.
func explain(err error) error {
	if e, ok := errors.AsType[*finding.FieldError](err); ok {
		return restate(e, commonPath(e.Field))
	}
	return err
}

// Explain restates an error from running c, so that it names the strategy and the field as a file does.
func (c Case) Explain(err error) error {
	if failed, ok := errors.AsType[*bench.StrategyError](err); ok {
		return c.fail(failed.Err)
	}
	return explain(err)
}

// explainStrategy is like explain for an error whose field may also be one of the strategy s.
func explainStrategy(err error, s strategy.Strategy) error {
	if e, ok := errors.AsType[*finding.FieldError](err); ok && config.PathOf(s, e.Field) != "" {
		return restate(e, config.PathOf(s, e.Field))
	}
	return explain(err)
}

// commonPath converts a field of an experiment to the part of its path that is the same in every scenario.
func commonPath(field string) string {
	for _, m := range moved {
		rest, found := strings.CutPrefix(field, m.from)
		if found && strings.HasPrefix(rest, "[") { // The index is not that of the file.
			return config.PathOf(Scenario{}, m.to)
		}
		if found {
			return config.PathOf(Scenario{}, m.to+rest)
		}
	}
	return config.PathOf(Scenario{}, field)
}

// pathOf converts a field of an experiment to a path in the scenario.
func (s *Scenario) pathOf(field string) string {
	path, w := commonPath(field), s.Workload
	last := field[strings.LastIndex(field, ".")+1:]
	switch {
	case field == "Traffic.Arrivals.On": // Scenarios avoid the name "on", which YAML 1.1 reads as true.
		return config.Join(path, w.Arrivals.Name+".onShare")
	case path == "workload.arrivals" && w.Arrivals != nil:
		return config.Join(path, config.Join(w.Arrivals.Name, config.PathOf(w.Arrivals.Value, last)))
	case path == "workload.sizes" && w.Sizes != nil:
		return config.Join(path, config.Join(w.Sizes.Name, config.PathOf(w.Sizes.Value, last)))
	}
	if i, found := s.consumerChange(field); found {
		names := map[string]string{"From": "At", "To": "Until", "Factor": "Speed", "Member": "Consumer"}
		return config.Join(config.Item(path, i), config.PathOf(ConsumerChange{}, cmp.Or(names[last], last)))
	}
	return path
}

// consumerChange returns the index of the change from which [Scenario.group] made the stop or the speed in a field.
func (s *Scenario) consumerChange(field string) (i int, found bool) {
	var stops, speeds int
	for i, c := range s.Consumers.Changes {
		list, count, entries := "Speeds", &speeds, 1
		if c.Stop {
			list, count = "Stops", &stops
		} else if c.Until != nil { // A second entry restores the speed.
			entries = 2
		}
		for range entries {
			if strings.HasPrefix(field, fmt.Sprintf("Group.%s[%d]", list, *count)) {
				return i, true
			}
			*count++
		}
	}
	return 0, false
}
