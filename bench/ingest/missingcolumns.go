package ingest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file makes the errors of columns that are not there. Who exports a table cannot
// always rename its columns, so that each says what to give --columns.

// shownColumns is how many columns an error lists: enough to find the right one in a
// table that is not easily looked at.
const shownColumns = 40

// missing returns an error if the user named a column that a header does not have.
func (c Columns) missing(header []string) *ReadError {
	for _, r := range c.roles() {
		if _, ok := c.find(header, r); !ok {
			return c.lacks(r, header)
		}
	}
	return nil
}

// lacks returns the error of a header without the column that the user named for a role.
func (c Columns) lacks(r role, header []string) *ReadError {
	name := *c.of(r)
	*c.of(r) = ""
	return &ReadError{
		Field: "header", Problem: fmt.Sprintf("no column is named %s, the columns are %s", quote([]byte(name)), listed(header, shownColumns)),
		Fix: fmt.Sprintf("name the one that is the %s, as in %s", roleNames[r], c.suggest(header, r)),
	}
}

// noKey returns the error of a header without a column named key.
func (c Columns) noKey(header []string) *ReadError {
	return &ReadError{
		Field: "header", Problem: "no column is named key, the columns are " + listed(header, shownColumns),
		Fix: "say which one is the key, as in " + c.suggestKey(header),
	}
}

// noPair returns the error of a header without a column named key or without one named
// partition, where both are needed.
func (c Columns) noPair(header []string) *ReadError {
	lacks := slices.DeleteFunc([]role{keyRole, partitionRole}, func(r role) bool {
		_, ok := c.find(header, r)
		return ok
	})
	return &ReadError{
		Field: "header", Problem: "no columns named key and partition, the columns are " + listed(header, shownColumns),
		Fix: "say which ones they are, as in " + c.suggest(header, lacks...) + ", or have key,partition without a header",
	}
}

// suggest returns the flag --columns with columns that the header has: those named
// already, and for each of the roles one that looks like it.
func (c Columns) suggest(header []string, roles ...role) string {
	for _, r := range roles {
		name := c.likely(header, r)
		if name == "" {
			name, _ = c.find(header, r) // that of the standard name
		}
		*c.of(r) = cmp.Or(name, "NAME")
	}
	return "--columns " + ShellQuote(c.String())
}

// suggestKey is suggest for the key, and for the count if a column looks like one.
func (c Columns) suggestKey(header []string) string {
	if _, counted := c.find(header, countRole); !counted {
		c.Count = c.likely(header, countRole)
	}
	return c.suggest(header, keyRole)
}

// find returns the column that has a role.
func (c Columns) find(header []string, want role) (name string, ok bool) {
	for _, name := range header {
		if r, _ := c.role(columnName([]byte(name))); r == want {
			return name, true
		}
	}
	return "", false
}

// likely returns a column that may have a role, nothing if none looks like it.
func (c Columns) likely(header []string, r role) string {
	fits := map[role][]func(name string) bool{
		keyRole: {
			func(name string) bool { return strings.HasSuffix(name, "key") },
			func(name string) bool { return strings.HasSuffix(name, "id") },
			func(name string) bool { return !looksLikeCount(name) && !strings.Contains(name, "offset") },
		},
		countRole:     {looksLikeCount},
		partitionRole: {func(name string) bool { return strings.Contains(name, "part") }},
	}[r]
	for _, fit := range fits {
		for _, name := range header {
			plain := columnName([]byte(name))
			role, _ := c.role(plain)
			if role == unused && plain != "" && quote([]byte(name)) == `"`+name+`"` && fit(plain) {
				return strings.TrimSpace(name)
			}
		}
	}
	return ""
}

// ShellQuote returns a word as a shell takes it: in single quotes if it needs them.
func ShellQuote(word string) string {
	plain := func(c rune) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("_-=,.:/+@%", c)
	}
	if word != "" && strings.TrimFunc(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
