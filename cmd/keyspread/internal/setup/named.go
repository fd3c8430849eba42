package setup

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// This file reads the flags that give each consumer group a value of its own, as in billing=5ms,search=20ms.

// A Named is the value that a flag gives one group.
type Named struct {
	Group, Flag string
	offer       func(*Setup) error // nil if a sweep has replaced the value
}

// An unnamedValue is the one for all other groups, in a list that has names too.
type unnamedValue struct{ flag, value string }

// thousands matches what follows the comma in a number such as 1,000/s.
var thousands = regexp.MustCompile(`^[0-9]{3}([^0-9=][^=]*)?$`)

// splitNamed returns the values of a list by the name of their group, which is empty for a value that applies to all.
func splitNamed(text string) (names, values []string) {
	for _, item := range strings.Split(text, ",") {
		if last := len(values) - 1; last >= 0 && thousands.MatchString(item) {
			values[last] += "," + item
			continue
		}
		name, value := "", item
		if i := strings.LastIndex(item, "="); i >= 0 { // A group's name may have any character.
			name, value = cmp.Or(strings.TrimSpace(item[:i]), "="), item[i+1:]
		}
		names, values = append(names, name), append(values, strings.TrimSpace(value))
	}
	return names, values
}

// StateByGroup offers the value of a flag that describes a group. The text is one value for all groups, or a list such as
// billing=5ms,search=20ms, which may also have one value for all others. The function offers one value to a setup.
func (s *Setup) StateByGroup(flag, text string, offer func(s *Setup, value string) error) error {
	s.Named = slices.Clone(s.Named)
	for i := range s.Named {
		if s.Named[i].Flag == flag { // Only a sweep gives a flag again.
			s.Named[i].offer = nil
		}
	}
	if !strings.Contains(text, "=") {
		return offer(s, text)
	}
	names, values := splitNamed(text)
	for i, name := range names {
		value := values[i]
		switch {
		case name == "=" || value == "":
			return exit.Usagef("--%s: %s lacks a name or a value; write GROUP=VALUE for each group, with commas between them", flag, config.Quote(text))
		case name == "" && slices.Contains(names[:i], name):
			return exit.Usagef("--%s: %s has two values without a group; write GROUP=%s", flag, config.Quote(text), value)
		case slices.Contains(names[:i], name):
			return exit.Usagef("--%s: group %s is given twice; remove one of its values", flag, config.Quote(name))
		case name == "":
			s.unnamed = append(slices.Clone(s.unnamed), unnamedValue{flag, value})
			if err := offer(s, value); err != nil {
				return err
			}
			continue
		}
		if err := offer(new(New(s.Purpose)), value); err != nil {
			return exit.Usagef("--%s: group %s: %w", flag, config.Quote(name), err)
		}
		s.Named = append(s.Named, Named{name, flag, func(s *Setup) error { return offer(s, value) }})
	}
	return nil
}

// checkUnnamed rejects a value for all other groups if there are none, because the user has then forgotten a name.
func (s *Setup) checkUnnamed(groups []string) error {
	for _, u := range s.unnamed {
		takesIt := func(group string) bool {
			return !slices.ContainsFunc(s.Named, func(n Named) bool { return n.Flag == u.flag && n.Group == group })
		}
		mayHaveMore := s.Source.Kind == input.Topic && !isSpeed(u.flag) // The groups that join a plan have a measured speed.
		if !slices.ContainsFunc(groups, takesIt) && !mayHaveMore {
			return exit.Usagef("--%s: %s has no group, and every group has a value of its own; write GROUP=%s, or remove it",
				u.flag, config.Quote(u.value), u.value)
		}
	}
	return nil
}

func isSpeed(flag string) bool { return flag == "consumer-rate" || flag == "processing-time" }

// ParseGroups parses the value of --group.
func ParseGroups(text string) (names []string, _ error) {
	for name := range strings.SplitSeq(text, ",") {
		switch name = strings.TrimSpace(name); {
		case name == "":
			return nil, exit.Usagef("--group: %s has an empty name; write it like billing,search", config.Quote(text))
		case slices.Contains(names, name):
			return nil, exit.Usagef("--group: group %s is given twice; remove one", config.Quote(name))
		}
		names = append(names, name)
	}
	return names, nil
}

// useNamed offers the values that flags give the setup's own group. They beat those without a name.
func (s *Setup) useNamed() error {
	hasSpeed := false
	for _, n := range s.Named {
		if n.Group != s.Subject || n.offer == nil {
			continue
		}
		if isSpeed(n.Flag) && !hasSpeed {
			s.Speed, hasSpeed = Value[Speed]{}, true
		}
		if err := n.offer(s); err != nil {
			return exit.Usagef("group %s: %w", config.Quote(n.Group), err)
		}
	}
	return nil
}
