package bench

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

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
		numbers, err := FindKeys(keys, encoding, of.ListedKeys())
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
