package wording

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/keyspread/keyspread/partition"
)

// Name formats a name for a sentence. It quotes ambiguous names, shows binary ones in hexadecimal and
// leaves out the middle of long ones.
func Name(n partition.Name) string {
	if n.IsZero() {
		return "null"
	}
	if n.Rank() > 0 {
		return "the " + ByRank(n.Rank(), n.Kind())
	}
	return partition.TextOf(n.Reveal()).Name()
}

// Subject is like [Name] for a place where no noun says what the name is. A name without a letter, which could be taken for
// a figure, gets its noun, as in "key 98" or "tenant 7".
func Subject(n partition.Name) string {
	if name := Name(n); !strings.ContainsFunc(name, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsSymbol(r) }) {
		return n.Kind() + " " + name
	}
	return Name(n)
}

// TheKey is like [Name] with the noun, as in "key bot-1" or "the largest key".
func TheKey(n partition.Name) string {
	if n.IsZero() {
		return "the null key"
	}
	if n.Rank() > 0 {
		return Name(n)
	}
	return "key " + Name(n)
}

// ByRank names a generated key or tenant, as in "largest key" or "key of rank 2".
func ByRank(rank int, noun string) string {
	if rank == 1 {
		return "largest " + noun
	}
	return fmt.Sprintf("%s of rank %d", noun, rank)
}

// Series joins names with a conjunction, as in "a, b and c".
func Series(names []string, conjunction string) string {
	last := len(names) - 1
	if last < 1 {
		return strings.Join(names, "")
	}
	return fmt.Sprintf("%s %s %s", strings.Join(names[:last], ", "), conjunction, names[last])
}

// Capitalise needs a text that starts with an ASCII character.
func Capitalise(s string) string { return strings.ToUpper(s[:1]) + s[1:] }
