package scenario

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file validates the constraints that span sections of a scenario. Each check reports its first error.

func (s *Scenario) checkExperiments() *finding.FieldError {
	if s.Workload.Users == nil && s.topic.Encoding != partition.Raw && s.traffic.KeyedBy() != traffic.ByUser {
		return finding.Invalid("topic.keyEncoding", "use raw, or set key: user",
			"keys derived from an input file support only the raw encoding")
	}
	grows := slices.ContainsFunc(s.Changes, func(c TopicChange) bool { return c.Partitions > 0 })
	if len(s.Migrations) > 0 && !grows {
		return finding.Invalid("migrations", "add changes: [{at: 5m, partitions: 24}]", "no change adds partitions")
	}
	if n := len(s.Topic.Partitions); n > limits.Results {
		return finding.Invalid("topic.partitions", "give fewer", "has %s", limits.Over(float64(n), "counts", limits.Results))
	}
	for _, n := range s.Topic.Partitions {
		if n > limits.SimulatedPartitions {
			return finding.Invalid("topic.partitions", "use a value such as 12", "%d must be at most %d", n, limits.SimulatedPartitions)
		}
		err := s.experiment(n).Validate()
		if invalid, ok := errors.AsType[*finding.FieldError](err); ok {
			return restate(invalid, s.pathOf(invalid.Field))
		}
		if err != nil {
			return finding.Invalid("", "", "%v", err)
		}
	}
	return nil
}

const addTenants = "add workload.tenants: {count: 200}"

func (s *Scenario) checkStrategies(mayRepeat bool) *finding.FieldError {
	if s.NoisyTenants != nil && !s.traffic.HasTenants() {
		return finding.Invalid("noisyTenants", addTenants, "the workload has no tenants")
	}
	for i, spec := range s.Strategies {
		path := config.Item("strategies", i)
		if isolated, ok := spec.Value.(*strategy.Isolated); ok && isolated.Topic == "" {
			if lowest := slices.Min(s.Topic.Partitions); isolated.Partitions >= lowest {
				fix := "add topic: hot for a separate topic"
				if lowest > 1 {
					fix = fmt.Sprintf("use at most %d, or ", lowest-1) + fix
				}
				return finding.Invalid(config.Join(path, "isolated.partitions"), fix,
					"reserving %d of %d partitions leaves none for other keys", isolated.Partitions, lowest)
			}
		}
		switch spec.Value.(type) {
		case strategy.TenantPolicy:
			if !s.traffic.HasTenants() {
				return finding.Invalid(path, addTenants, "the workload has no tenants")
			}
		case *strategy.Threads, *strategy.ShareGroup:
			if s.Consumers.Model == FIFO {
				return finding.Invalid(path, "set consumers.model: kafka", "%s needs the Kafka model", spec.Name)
			}
		}
		for _, other := range s.Strategies[:i] {
			if other.Equal(spec) && !mayRepeat {
				return finding.Invalid(path, "remove one", "%s is listed twice", spec.Label())
			}
		}
	}
	return nil
}

// checkConsumerChanges reports mistakes in terms of the file, which the simulator would describe in nanoseconds.
func (s *Scenario) checkConsumerChanges() *finding.FieldError {
	if s.traffic.Validate() != nil {
		return nil // checkExperiments reports this.
	}
	c, run := s.Consumers, units.Duration(s.traffic.Length())
	for i, m := range c.Changes {
		path := config.Item("consumers.changes", i)
		switch {
		case c.Model == FIFO && m.Stop && m.Until == nil && m.SessionTimeout == nil:
			return finding.Invalid(path+".until", "add until: 2m or sessionTimeout: 10s",
				"the consumer's partitions would never be read again")
		case m.At >= run:
			return finding.Invalid(path+".at", "use a time before "+run.String(),
				"%s is outside the simulation, which lasts %s", m.At, run)
		case m.Until != nil && *m.Until > run:
			return finding.Invalid(path+".until", "use at most "+run.String()+", or remove the field",
				"%s is after the simulation, which lasts %s", *m.Until, run)
		case m.Until != nil && *m.Until <= m.At:
			return finding.Invalid(path+".until", "use a later time", "%s is not after %s", *m.Until, m.At)
		}
	}
	return nil
}

// populations maps each prefix of synthetic names, such as "user-", to the population size. It
// returns nil if keys come from a file.
func (s *Scenario) populations() map[string]int {
	w := s.Workload
	if w.Users == nil {
		return nil
	}
	names := map[string]int{"user-": w.Users.Count}
	if w.Tenants != nil {
		names["tenant-"] = w.Tenants.Count
	}
	if w.Groups != nil {
		group := cmp.Or(w.Groups.Name.Reveal(), "country")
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
func (s *Scenario) checkNames() *finding.FieldError {
	w := s.Workload
	if w.Users == nil {
		return nil
	}
	for _, p := range []struct {
		field string
		*Population
	}{{"tenants", w.Tenants}, {"groups", w.Groups.population()}} {
		if p.Population != nil && p.Count > w.Users.Count {
			return finding.Invalid("workload."+p.field+".count", fmt.Sprintf("use at most %d", w.Users.Count),
				"cannot fill %d %s with %d users", p.Count, p.field, w.Users.Count)
		}
	}
	populations := s.populations()
	for i, h := range w.Hot {
		path, key := config.Item("workload.hot", i)+".key", h.Key
		if matched := correctTypo(key.Reveal(), populations); matched != "" && !isSynthetic(key.Reveal(), populations) {
			return finding.Invalid(path, "did you mean "+matched+"?", "unknown user %s", config.Quote(key.Reveal()))
		}
	}
	return nil
}

// checkListedKeys verifies that records have the keys that strategies list.
func (s *Scenario) checkListedKeys() *finding.FieldError {
	var keys *keytable.Table
	for path, name := range s.listedKeys {
		if s.traffic.KeyedBy() == traffic.ByUser && isSynthetic(name.Reveal(), map[string]int{"user-": s.traffic.Users.Count}) {
			continue // There is no need to generate the keys.
		}
		if keys == nil {
			stream, err := s.traffic.Open(uint64(s.Seed))
			if err != nil {
				return nil // checkExperiments reports this.
			}
			keys = stream.Keys()
		}
		if s.hasKey(keys, name.Reveal()) {
			continue
		}
		fix := "use a key from the workload"
		if s.Workload.Users != nil {
			fix += ", which is keyed by " + string(s.Workload.Key)
		}
		return finding.Invalid(path, fix, "no record has the key %s", config.Quote(name.Reveal()))
	}
	return nil
}

// hasKey reports whether the keys of a stream include the one with the given text.
func (s *Scenario) hasKey(keys *keytable.Table, text string) bool {
	key := []byte(text)
	if s.traffic.Keys != nil { // Recorded keys are already encoded.
		key, _ = s.topic.Encoding.AppendKey(nil, text) // An invalid key matches none.
	}
	for i := range keys.Len() {
		if key != nil && bytes.Equal(keys.Key(i), key) {
			return true
		}
	}
	return false
}

// listedKeys yields the keys that strategies list, with their paths.
func (s *Scenario) listedKeys(yield func(string, partition.Name) bool) {
	for i, spec := range s.Strategies {
		var keys []partition.Name
		switch v := spec.Value.(type) {
		case *strategy.Salted:
			keys = v.Keys
		case *strategy.Isolated:
			keys = v.Keys
		}
		for j, key := range keys {
			if !yield(config.Item(config.Join(config.Item("strategies", i), spec.Name+".keys"), j), key) {
				return
			}
		}
	}
}
