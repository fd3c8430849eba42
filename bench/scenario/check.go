package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// check validates constraints that span sections of the file. It reports the first error in each
// section.
func (s *Scenario) check(d *config.Document, o Options, swept bool) error {
	var errs config.Errors
	for _, check := range []func() (path string, problem *config.Problem){
		s.checkTraffic, s.checkNames, s.checkListedKeys, s.checkTopic,
		func() (string, *config.Problem) { return s.checkStrategies(swept) },
		s.checkConsumers,
		func() (string, *config.Problem) { return s.checkAsserts(o, swept) },
	} {
		if path, problem := check(); problem != nil {
			errs.Add(d.ErrorAt(path, problem.Text, problem.Fix))
		}
	}
	if len(errs) == 0 {
		s.noteNewKeys(o.Note)
	}
	return errs.Err()
}

func (s *Scenario) checkTraffic() (string, *config.Problem) {
	if s.keysEncoded() && s.Encoding != partition.Raw && s.Workload.Key != KeyScope(traffic.ByUser) {
		return "topic.keyEncoding", config.Problemf("use raw, or set key: user",
			"keys derived from an input file support only the raw encoding")
	}
	if (s.Workload.NullShare > 0 || s.inputs.hasNull) && s.Client.Null == partition.Refused {
		return "workload.nullShare", config.Problemf("use another client, or remove the null keys",
			"client %s cannot send records without a key", s.Client.Name)
	}
	t, path, err := s.traffic()
	if err != nil {
		return path, config.Problemf("", "%v", err)
	}
	err = t.Validate()
	if invalid := (*finding.FieldError)(nil); errors.As(err, &invalid) {
		return s.trafficPath(invalid.Field), &config.Problem{Text: invalid.Problem, Fix: invalid.Fix}
	}
	if err != nil {
		return "workload", config.Problemf("", "%v", err)
	}
	if run := s.Workload.Duration; run > 0 && s.Workload.Warmup >= run {
		return "workload.warmup", config.Problemf("use a shorter warm-up", "%s is not shorter than the run, %s",
			s.Workload.Warmup, run)
	}
	return "", nil
}

// trafficPath converts a field name in a workload error to a scenario path.
func (s *Scenario) trafficPath(field string) string {
	w := s.Workload
	switch name, rest, _ := strings.Cut(field, "."); {
	case field == "arrivals.on": // Scenarios avoid the name "on", which YAML 1.1 reads as true.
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
	case field == "keys":
		return "workload.profile"
	case field == "":
		return "workload"
	}
	return "workload." + field
}

// maxProducerCounts limits producers × partitions. Load-counting strategies need 8 bytes per
// pair.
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
		return "workload.producers", config.Problemf(fmt.Sprintf("use at most %d", maxProducerCounts/largest),
			"%d producers with %d partitions need too much memory", s.Workload.Producers, largest)
	}
	return "", nil
}

func (s *Scenario) checkStrategies(swept bool) (string, *config.Problem) {
	for i, spec := range s.Strategies {
		path := config.Item("strategies", i)
		if isolated, ok := spec.Value.(*strategy.Isolated); ok && isolated.Topic == "" {
			if lowest := slices.Min(s.Topic.Partitions); isolated.Partitions >= lowest {
				fix := "add topic: hot for a separate topic"
				if lowest > 1 {
					fix = fmt.Sprintf("use at most %d, or ", lowest-1) + fix
				}
				return config.Join(path, "isolated.partitions"), config.Problemf(fix,
					"reserving %d of %d partitions leaves none for other keys", isolated.Partitions, lowest)
			}
		}
		switch spec.Value.(type) {
		case *strategy.Threads, *strategy.ShareGroup:
			if s.Consumers.Model == FIFO {
				return path, config.Problemf("set consumers.model: kafka", "%s needs the Kafka model", spec.Name)
			}
		}
		for _, other := range s.Strategies[:i] {
			if other.Equal(spec) && !swept {
				return path, config.Problemf("remove one", "%s is listed twice", spec.Label())
			}
		}
	}
	return "", nil
}

// checkConsumers validates the consumer settings, partly by creating a simulator for each
// partition count.
func (s *Scenario) checkConsumers() (string, *config.Problem) {
	c := s.Consumers
	switch {
	case c.Service.Rate != nil && c.Service.Rate.Bytes && !s.HasSizes():
		return "consumers.service.rate", config.Problemf("add workload.sizes, or use a record rate",
			"%s is a byte rate, but the records have no sizes", *c.Service.Rate)
	}
	for i, m := range c.Changes {
		path := config.Item("consumers.changes", i)
		run := s.duration()
		switch {
		case c.Model == FIFO && m.Stop && m.Until == nil && m.SessionTimeout == nil:
			return path + ".until", config.Problemf("add until: 2m or sessionTimeout: 10s",
				"the consumer's partitions would never be read again")
		case run > 0 && m.At >= run:
			return path + ".at", config.Problemf("use a time before "+run.String(),
				"%s is outside the run, which lasts %s", m.At, run)
		case m.Until != nil && run > 0 && *m.Until > run:
			return path + ".until", config.Problemf("use at most "+run.String()+", or remove the field",
				"%s is after the run, which lasts %s", *m.Until, run)
		case m.Until != nil && *m.Until <= m.At:
			return path + ".until", config.Problemf("use a later time", "%s is not after %s", *m.Until, m.At)
		}
	}
	for _, n := range s.Topic.Partitions {
		simConfig := s.SimConfig(n, 0, 0, 1<<40)
		simConfig.Layout = partition.Layout{{Partitions: n}}
		simConfig.Resizes = nil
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

// populations maps each prefix of synthetic names, such as "user-", to the population size. It
// returns nil if keys come from a file.
func (s *Scenario) populations() map[string]int {
	w := s.Workload
	if w.Users == nil {
		return nil
	}
	names := map[string]int{"user-": w.Users.Count}
	if w.Tenants != nil && traffic.Scope(w.Key) == traffic.ByTenant {
		names["tenant-"] = w.Tenants.Count
	}
	if w.Groups != nil && traffic.Scope(w.Key) == traffic.ByGroup {
		group := w.Groups.Name
		if group == "" {
			group = "country"
		}
		names[group+"-"] = w.Groups.Count
	}
	return names
}

// isSynthetic reports whether name belongs to one of the populations.
func isSynthetic(name string, populations map[string]int) bool {
	for prefix, count := range populations {
		digits, ok := strings.CutPrefix(name, prefix)
		if n, err := strconv.Atoi(digits); ok && err == nil && n >= 0 && n < count && strconv.Itoa(n) == digits {
			return true
		}
	}
	return false
}

// correctTypo returns the synthetic name that name misspells, such as user-7 for usr-7, or "".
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

// checkNames rejects misspelled hot keys, and workloads with more tenants or groups than users.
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
			return "workload." + p.field + ".count", config.Problemf(fmt.Sprintf("use at most %d", w.Users.Count),
				"cannot fill %d %s with %d users", p.Count, p.field, w.Users.Count)
		}
	}
	populations := s.populations()
	for i, h := range w.Hot {
		if matched := correctTypo(h.Key, populations); matched != "" && !isSynthetic(h.Key, populations) {
			return config.Item("workload.hot", i) + ".key", config.Problemf("did you mean "+matched+"?",
				"unknown user %s", config.Quote(h.Key))
		}
	}
	return "", nil
}

// checkListedKeys verifies that the keys named by strategies occur in the workload. It avoids
// generating the workload's keys if every name is a known synthetic user or hot key.
func (s *Scenario) checkListedKeys() (string, *config.Problem) {
	var keys *partition.KeyTable
	encoding := partition.Raw
	if s.keysEncoded() {
		encoding = s.Encoding
	}
	for i, spec := range s.Strategies {
		selection, ok := spec.Value.(interface{ ListedKeys() []string })
		if !ok || s.areUsers(selection.ListedKeys()) {
			continue
		}
		if keys == nil {
			t, _, err := s.traffic()
			if err != nil {
				return "", nil // checkTraffic reports this error.
			}
			stream, err := t.Open(uint64(s.Seed))
			if err != nil {
				return "", nil
			}
			keys = stream.Keys()
		}
		path := config.Join(config.Item("strategies", i), spec.Name+".keys")
		numbers, err := strategy.FindKeys(keys, encoding, selection.ListedKeys())
		if err != nil {
			return path, config.Problemf("", "%v", err)
		}
		if j := slices.Index(numbers, -1); j >= 0 {
			fix := "use a key from the workload"
			if s.Workload.Users != nil {
				fix += ", which is keyed by " + string(s.Workload.Key)
			}
			return config.Item(path, j), config.Problemf(fix, "no record has the key %s",
				config.Quote(selection.ListedKeys()[j]))
		}
	}
	return "", nil
}

// areUsers reports whether the workload is keyed by user and every name is a synthetic user or hot
// key.
func (s *Scenario) areUsers(names []string) bool {
	if s.Workload.Users == nil || traffic.Scope(s.Workload.Key) != traffic.ByUser {
		return len(names) == 0
	}
	populations := s.populations()
	return !slices.ContainsFunc(names, func(name string) bool {
		return !isSynthetic(name, populations) &&
			!slices.ContainsFunc(s.Workload.Hot, func(h HotKeySpec) bool { return h.Key == name })
	})
}

// noteNewKeys reports hot keys that are not existing users, in case that is a mistake.
func (s *Scenario) noteNewKeys(note func(string)) {
	populations := s.populations()
	for i, h := range s.Workload.Hot {
		if populations != nil && !isSynthetic(h.Key, populations) &&
			traffic.Scope(s.Workload.Key) != traffic.ByTenantUser && traffic.Scope(s.Workload.Key) != traffic.BySession {
			note(fmt.Sprintf("workload.hot[%d].key: %s is not an existing user and is added as a new key",
				i, config.Quote(h.Key)))
		}
	}
}
