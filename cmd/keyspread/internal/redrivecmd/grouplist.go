package redrivecmd

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Groups is the value of --other-groups. Nil means that the flag is absent, and an empty list that there is no group.
type Groups []string

// noGroups is a word and not the empty text, so that a shell variable without a value vouches for nothing.
const noGroups = "none"

// ParseGroups reads "none", or names as in a row of CSV, because the name of a group can contain any character.
func ParseGroups(text string) (Groups, error) {
	if text == noGroups {
		return Groups{}, nil
	}
	reader := csv.NewReader(strings.NewReader(text))
	reader.TrimLeadingSpace = true
	rows, err := reader.ReadAll()
	if err != nil || len(rows) != 1 {
		return nil, fmt.Errorf(`%q is not a list of groups; write it like audit,mailer or none, `+
			`and put a name with a comma in double quotes, as in 'audit,"eu,us"'`, text)
	}
	return rows[0], nil
}

var plainGroup = regexp.MustCompile(`^[\w.:/@-]+$`)

// String is the inverse of [ParseGroups].
func (g Groups) String() string {
	if len(g) == 0 {
		return noGroups
	}
	fields := slices.Clone(g)
	for i, name := range g {
		if name == noGroups || !plainGroup.MatchString(name) {
			fields[i] = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
	}
	return strings.Join(fields, ",")
}

// without never returns nil.
func (g Groups) without(others Groups) Groups {
	return slices.DeleteFunc(append(Groups{}, g...), func(name string) bool { return slices.Contains(others, name) })
}
