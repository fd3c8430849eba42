package words

import (
	"slices"
	"strings"
)

// A CommandLine is a command line that the output can offer for a later run.
type CommandLine struct {
	Words []string // the command and its arguments
	Flags []Flag
}

// A Flag is a flag with its value as the user wrote it.
type Flag struct {
	Name, Value string
	Boolean     bool // the flag needs no value, and Value is then "true"
}

func (f Flag) String() string {
	switch {
	case !f.Boolean:
		return "--" + f.Name + " " + ShellQuote(f.Value)
	case f.Value != "true": // It overrides a default that is true, or names some groups.
		return "--" + f.Name + "=" + ShellQuote(f.Value)
	}
	return "--" + f.Name
}

// Without returns the line as a shell would take it, but without the named flags.
func (l CommandLine) Without(names ...string) string {
	var parts []string
	for _, word := range l.Words {
		parts = append(parts, ShellPath(word))
	}
	for _, f := range l.Flags {
		if !slices.Contains(names, f.Name) {
			parts = append(parts, f.String())
		}
	}
	return strings.Join(parts, " ")
}

// Value returns the value of a flag, or "" if the line lacks that flag.
func (l CommandLine) Value(name string) string {
	if i := slices.IndexFunc(l.Flags, func(f Flag) bool { return f.Name == name }); i >= 0 {
		return l.Flags[i].Value
	}
	return ""
}

// Only returns those of the named flags that the line has, each after a space.
func (l CommandLine) Only(names ...string) (flags string) {
	for _, name := range names {
		if i := slices.IndexFunc(l.Flags, func(f Flag) bool { return f.Name == name }); i >= 0 {
			flags += " " + l.Flags[i].String()
		}
	}
	return flags
}
