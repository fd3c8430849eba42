package ingest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// shownColumns is the maximum number of column names in an error.
const shownColumns = 40

// missing returns an error if the user named a column that a header does not have.
func (c Columns) missing(header []string) *ReadError {
	for _, r := range c.roles() {
		if _, ok := c.find(header, r); !ok {
			return c.missingColumnError(r, header)
		}
	}
	return nil
}

// missingColumnError reports that the column selected for a role is not in the header.
func (c Columns) missingColumnError(r role, header []string) *ReadError {
	name := *c.field(r)
	*c.field(r) = ""
	return &ReadError{
		Field: "header", Problem: fmt.Sprintf("no column is named %s, the columns are %s", quote([]byte(name)), quoteList(header, shownColumns)),
		Fix: fmt.Sprintf("choose the %s column, as in %s", roleNames[r], c.suggest(header, r)),
	}
}

func (c Columns) noKeyError(header []string) *ReadError {
	return &ReadError{
		Field: "header", Problem: "no column is named key, the columns are " + quoteList(header, shownColumns),
		Fix: "choose the key column, as in " + c.suggestKey(header),
	}
}

// noPairError reports that the key or partition column is missing where both are required.
func (c Columns) noPairError(header []string) *ReadError {
	lacks := slices.DeleteFunc([]role{keyRole, partitionRole}, func(r role) bool {
		_, ok := c.find(header, r)
		return ok
	})
	return &ReadError{
		Field: "header", Problem: "no columns named key and partition, the columns are " + quoteList(header, shownColumns),
		Fix: "choose them, as in " + c.suggest(header, lacks...) + " or pass key,partition without a header",
	}
}

// suggest returns a --columns flag that adds the most likely column for each of the roles.
func (c Columns) suggest(header []string, roles ...role) string {
	for _, r := range roles {
		name := c.likely(header, r)
		if name == "" {
			name, _ = c.find(header, r) // Fall back to the standard name.
		}
		*c.field(r) = cmp.Or(name, "NAME")
	}
	return "--columns " + ShellQuote(c.String())
}

// suggestKey suggests a key column, and also a count column if one is likely.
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

// likely guesses the column for a role from its name. It returns "" if no name fits.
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

// ShellQuote quotes a word for a POSIX shell if necessary.
func ShellQuote(word string) string {
	plain := func(c rune) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("_-=,.:/+@%", c)
	}
	if word != "" && strings.TrimFunc(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
