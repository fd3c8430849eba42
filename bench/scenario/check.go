package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// check returns what makes the scenario impossible, with its place: the first of
// each part.
func (s *Scenario) check(d *config.Document, o Options, swept bool) error {
	var invalid config.Errors
	for _, check := range []func() (path string, problem *config.Problem){
		s.checkTraffic, s.checkNames, s.checkListedKeys, s.checkTopic, func() (string, *config.Problem) { return s.checkStrategies(swept) }, s.checkConsumers,
		func() (string, *config.Problem) { return s.checkAsserts(o, swept) },
	} {
		if path, problem := check(); problem != nil {
			invalid.Add(d.ErrorAt(path, problem.Text, problem.Fix))
		}
	}
	if len(invalid) == 0 && o.Note != nil {
		s.noteNewKeys(o.Note)
	}
	return invalid.Err()
}

func (s *Scenario) checkTraffic() (string, *config.Problem) {
	if s.keysEncoded() && s.Encoding != partition.Raw && s.Workload.Key != KeyScope(workload.ByUser) {
		return "topic.keyEncoding", config.Problemf("write raw, or key: user", "keys that are made of those of a file have no other encoding than raw")
	}
	if (s.Workload.NullShare > 0 || s.inputs.hasNull) && s.Client.Null == partition.Refused {
		return "workload.nullShare", config.Problemf("write another client, or no records without a key", "client %s cannot send records without a key", s.Client.Name)
	}
	t, path, err := s.traffic()
	if err != nil {
		if law := (*workload.DistributionError)(nil); errors.As(err, &law) {
			return path, config.Problemf(law.Fix, "%s: %s", config.Quote(law.Value), law.Problem)
		}
		return path, config.Problemf("", "%v", err)
	}
	err = t.Validate()
	if invalid := (*workload.TrafficError)(nil); errors.As(err, &invalid) {
		return s.trafficPath(invalid.Field), &config.Problem{Text: invalid.Problem, Fix: invalid.Fix}
	}
	if err != nil {
		return "workload", config.Problemf("", "%v", err)
	}
	if run := s.Workload.Duration; run > 0 && s.Workload.Warmup >= run {
		return "workload.warmup", config.Problemf("write a shorter one", "%s is not shorter than the run, %s", s.Workload.Warmup, run)
	}
	return "", nil
}

// trafficPath returns the path in a scenario of a field of its traffic.
func (s *Scenario) trafficPath(field string) string {
	w := s.Workload
	switch name, rest, _ := strings.Cut(field, "."); {
	case field == "arrivals.on": // a text that YAML 1.1 takes for true
		return "workload.arrivals." + w.Arrivals.Name + ".onShare"
	case name == "arrivals" && w.Arrivals != nil:
		return strings.TrimSuffix("workload.arrivals."+w.Arrivals.Name+"."+rest, ".")
	case name == "bytes" && w.Sizes != nil:
		if rest == w.Sizes.Name {
			return "workload.sizes." + rest
		}
		return strings.TrimSuffix("workload.sizes."+w.Sizes.Name+"."+rest, ".")
	case name == "trace" || name == "speed":
		return "workload.replay." + field
	case field == "workload":
		return field
	}
	return "workload." + field
}

// maxProducerCounts is how many producers times partitions there may be: a strategy
// that counts what each producer sent to each partition takes 8 bytes for each.
const maxProducerCounts = 100_000_000

func (s *Scenario) checkTopic() (string, *config.Problem) {
	for i, n := range s.Topic.Partitions {
		path := config.Item("topic.partitions", i)
		if err := s.Client.Allows(n); err != nil {
			return path, config.Problemf("", "%v", err)
		}
	}
	if path, problem := s.checkChanges(slices.Max(s.Topic.Partitions)); problem != nil {
		return path, problem
	}
	if largest := s.MaxPartitions(); s.Workload.Producers > maxProducerCounts/largest {
		return "workload.producers", config.Problemf(fmt.Sprintf("write up to %d", maxProducerCounts/largest),
			"some strategies count for each producer and partition, and %d times %d are too many", s.Workload.Producers, largest)
	}
	return "", nil
}

func (s *Scenario) checkStrategies(swept bool) (string, *config.Problem) {
	for i, strat := range s.Strategies {
		path := config.Item("strategies", i)
		if isolated, ok := strat.Value.(*strategy.Isolated); ok && isolated.Topic == "" {
			if lowest := slices.Min(s.Topic.Partitions); isolated.Partitions >= lowest {
				fix := "name a topic of their own, as in topic: hot"
				if lowest > 1 {
					fix = fmt.Sprintf("write at most %d, or ", lowest-1) + fix
				}
				return config.Join(path, "isolated.partitions"), config.Problemf(fix, "%d of %d partitions for hot keys leave none for others", isolated.Partitions, lowest)
			}
		}
		for _, other := range s.Strategies[:i] {
			if other.Equal(strat) && !swept {
				return path, config.Problemf("leave one out", "%s is listed twice", strat.Label())
			}
		}
	}
	return "", nil
}

// checkConsumers asks the simulator what it refuses, for every partition count.
func (s *Scenario) checkConsumers() (string, *config.Problem) {
	c := s.Consumers
	switch {
	case c.Service.Rate != nil && c.Service.Rate.Bytes && !s.HasSizes():
		return "consumers.service.rate", config.Problemf("write workload.sizes, or a rate in records", "%s counts bytes, and records have no sizes", *c.Service.Rate)
	}
	for i, m := range c.Changes {
		path := config.Item("consumers.changes", i)
		run := s.duration()
		switch {
		case run > 0 && m.At >= run:
			return path + ".at", config.Problemf("write a time before "+run.String(), "%s is not within the run, which lasts %s", m.At, run)
		case m.Until != nil && run > 0 && *m.Until > run:
			return path + ".until", config.Problemf("write a time up to "+run.String()+", or leave it out for never", "%s is after the run, which lasts %s", *m.Until, run)
		case m.Until != nil && *m.Until <= m.At:
			return path + ".until", config.Problemf("write a later time", "%s is not after %s", *m.Until, m.At)
		}
	}
	for _, n := range s.Topic.Partitions {
		simConfig := s.SimConfig(n, 0, 1<<40)
		simConfig.Layout = partition.Layout{{Partitions: n}}
		simConfig.Growths = nil
		_, err := sim.New(simConfig)
		if invalid := (*sim.ConfigError)(nil); errors.As(err, &invalid) {
			return s.simulationPath(invalid.Field), config.Problemf("", "%s", invalid.Problem)
		}
		if err != nil {
			return "consumers", config.Problemf("", "%v", err)
		}
	}
	return "", nil
}

// Names of synthetic users and what they are of are known before the traffic is
// made, so that a wrong one has a line.

// populations returns the synthetic names that a hot key may have: a prefix and how
// many there are; nil if the names come from a file.
func (s *Scenario) populations() map[string]int {
	w := s.Workload
	if w.Users == nil {
		return nil
	}
	names := map[string]int{"user-": w.Users.Count}
	if w.Tenants != nil && workload.Scope(w.Key) == workload.ByTenant {
		names["tenant-"] = w.Tenants.Count
	}
	if w.Groups != nil && workload.Scope(w.Key) == workload.ByGroup {
		group := w.Groups.Name
		if group == "" {
			group = "country"
		}
		names[group+"-"] = w.Groups.Count
	}
	return names
}

// isSynthetic reports whether a name is one of some populations.
func isSynthetic(name string, populations map[string]int) bool {
	for prefix, count := range populations {
		digits, ok := strings.CutPrefix(name, prefix)
		if n, err := strconv.Atoi(digits); ok && err == nil && n >= 0 && n < count && strconv.Itoa(n) == digits {
			return true
		}
	}
	return false
}

// correctTypo returns the synthetic name that another one is nearly, empty if it is
// near to none: the number is one there is, and the rest has a slip in it.
func correctTypo(name string, populations map[string]int) string {
	word := strings.TrimRight(name, "0123456789")
	if digits := name[len(word):]; digits != "" {
		for prefix, count := range populations {
			n, err := strconv.Atoi(digits)
			if err == nil && n < count && word != prefix && config.IsTypo(word, prefix) {
				return prefix + strconv.Itoa(n)
			}
		}
	}
	return ""
}

// checkNames finds counts that cannot be and names of keys that nobody has.
func (s *Scenario) checkNames() (string, *config.Problem) {
	w := s.Workload
	if w.Users == nil {
		return "", nil
	}
	for _, p := range []struct {
		field string
		*Population
	}{{"tenants", w.Tenants}, {"groups", w.Groups.population()}} {
		if p.Population != nil && p.Count > w.Users.Count {
			return "workload." + p.field + ".count", config.Problemf(fmt.Sprintf("write at most %d", w.Users.Count), "%d %s of %d users: some would have none", p.Count, p.field, w.Users.Count)
		}
	}
	populations := s.populations()
	for i, h := range w.Hot {
		if matched := correctTypo(h.Key, populations); matched != "" && !isSynthetic(h.Key, populations) {
			return config.Item("workload.hot", i) + ".key", config.Problemf("did you mean "+matched+"?", "%s is none of the users", config.Quote(h.Key))
		}
	}
	return "", nil
}

// checkListedKeys finds keys in strategies that no record has. Unless all are users, whose
// names are known, it makes the table of the run's keys.
func (s *Scenario) checkListedKeys() (string, *config.Problem) {
	var keys *partition.KeyTable
	encoding := partition.Raw
	if s.keysEncoded() {
		encoding = s.Encoding
	}
	for i, strat := range s.Strategies {
		of, lists := strat.Value.(interface{ ListedKeys() []string })
		if !lists || s.areUsers(of.ListedKeys()) {
			continue
		}
		if keys == nil {
			t, _, err := s.traffic()
			if err != nil {
				return "", nil // checkTraffic says it
			}
			stream, err := t.Open(uint64(s.RandomSeed))
			if err != nil {
				return "", nil
			}
			keys = stream.Keys()
		}
		path := config.Join(config.Item("strategies", i), strat.Name+".keys")
		numbers, err := strategy.FindKeys(keys, encoding, of.ListedKeys())
		if err != nil {
			return path, config.Problemf("", "%v", err)
		}
		if j := slices.Index(numbers, -1); j >= 0 {
			fix := "write one of the run's keys"
			if s.Workload.Users != nil {
				fix += ", each of which is a " + string(s.Workload.Key)
			}
			return config.Item(path, j), config.Problemf(fix, "no record has the key %s", config.Quote(of.ListedKeys()[j]))
		}
	}
	return "", nil
}

// areUsers reports whether all names are keys because they are those of synthetic
// users or of hot keys.
func (s *Scenario) areUsers(names []string) bool {
	if s.Workload.Users == nil || workload.Scope(s.Workload.Key) != workload.ByUser {
		return len(names) == 0
	}
	populations := s.populations()
	return !slices.ContainsFunc(names, func(name string) bool {
		return !isSynthetic(name, populations) && !slices.ContainsFunc(s.Workload.Hot, func(h HotKeySpec) bool { return h.Key == name })
	})
}

// noteNewKeys tells of hot keys that are none of the users'.
func (s *Scenario) noteNewKeys(note func(string)) {
	populations := s.populations()
	for i, h := range s.Workload.Hot {
		if populations != nil && !isSynthetic(h.Key, populations) && workload.Scope(s.Workload.Key) != workload.ByTenantUser && workload.Scope(s.Workload.Key) != workload.BySession {
			note(fmt.Sprintf("workload.hot[%d].key: hot key %s is none of the users: it is added", i, config.Quote(h.Key)))
		}
	}
}
