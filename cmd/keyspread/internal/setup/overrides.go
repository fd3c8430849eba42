package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// This file handles the values of --set and --sweep that decide what is read, and so cannot wait until a scenario exists.

// A word is a setting of a description, with the fields of a scenario that mean the same.
type word struct {
	name  string
	paths []string
}

var descriptionWords = []word{
	{"users", []string{"workload.users.count"}}, {"keys", []string{"workload.users.count", "workload.keys"}},
	{"top-key", []string{"workload.topKey"}}, {"others", []string{"workload.others"}},
	{"tenants", []string{"workload.tenants.count", "workload.tenants"}}, {"top-tenant", []string{"workload.topTenant"}},
	{"records", nil}, {"zipf", nil},
}

// IsWord reports whether a name is a setting of a description, such as top-key.
func IsWord(name string) bool {
	return slices.ContainsFunc(descriptionWords, func(w word) bool { return w.name == name })
}

// useOverrides takes those overrides out of s.Edits that change the source or the rate.
func (s *Setup) useOverrides(context.Context) error {
	set, swept := s.Edits.Set, s.Edits.Swept
	s.Edits.Set, s.Edits.Swept = nil, nil
	for _, text := range set {
		path, value, _ := strings.Cut(text, "=")
		switch used, err := s.useOverride(strings.TrimSpace(path), strings.TrimSpace(value)); {
		case err != nil:
			return exit.Usagef("--set %s: %w", text, err)
		case !used:
			s.Edits.Set = append(s.Edits.Set, text)
		}
	}
	for _, setting := range swept {
		if i := slices.IndexFunc(descriptionWords, func(w word) bool { return w.name == setting.Path }); i >= 0 {
			paths := descriptionWords[i].paths
			if s.describe(setting.Path, setting.Value) {
				continue
			} else if paths == nil || s.Source.Kind != input.Scenario && !strings.HasPrefix(setting.Path, "top-") {
				return exit.Usagef("--sweep %s needs a description as the INPUT, such as users=5000,top-key=25%%", setting.Path)
			}
			setting.Path = paths[0]
		}
		switch used, err := s.useOverride(setting.Path, setting.Value); {
		case err != nil:
			return exit.Usagef("--sweep %s=%s: %w", setting.Path, setting.Value, err)
		case !used:
			s.Edits.Swept = append(s.Edits.Swept, setting)
		}
	}
	return nil
}

// useOverride reports whether it has applied an override. A scenario file takes all of them itself.
func (s *Setup) useOverride(path, value string) (used bool, _ error) {
	if s.simulatesFile() || value == "" || strings.ContainsAny(value, "[{") {
		return false, nil
	}
	value = strings.Trim(value, `"'`)
	switch {
	case path == "workload.rate":
		rate, err := ParseRate(value)
		s.noteReplaced(s.Rate.Origin, "rate", path)
		s.Rate.Offer(rate, FromOverride)
		return true, err
	case path == "topic.keyEncoding" && s.Plan == nil && !s.Source.IsGenerated(): // Recorded keys are encoded as they are read.
		encoding, err := s.Reader.ParseEncoding(value)
		s.noteReplaced(s.Encoding.Origin, "key-encoding", path)
		s.Encoding.Offer(&encoding, FromOverride)
		return true, err
	}
	i := slices.IndexFunc(descriptionWords, func(w word) bool { return slices.Contains(w.paths, path) })
	return i >= 0 && s.describe(descriptionWords[i].name, value), nil
}

// describe changes a word of the description, and reports whether the source is one. A plan without an input stands for equally
// busy keys.
func (s *Setup) describe(name, value string) bool {
	if s.Source.Kind == input.None && s.Plan != nil {
		s.Source = EvenKeys()
	}
	if s.Source.Kind != input.Description {
		return false
	}
	s.Source.Path = traffic.WithOption(s.Source.Path, name, value)
	return true
}

// EvenKeys returns the description for which the planner plans without an input.
func EvenKeys() input.Source { return input.Named(fmt.Sprint("keys=", plan.AssumedKeyCount)) }

// noteReplaced says that an override takes the place of a flag, if the present value is from that flag.
func (s *Setup) noteReplaced(present Origin, flag, path string) {
	if present == FromFlag {
		s.Notef("--%s is not used, because %s replaces it", flag, path)
	}
}
