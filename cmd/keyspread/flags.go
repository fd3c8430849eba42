package main

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// An option is a flag with its parser. urfave/cli only collects the text, so that every flag
// reports errors in the same way.
type option struct {
	names        []string
	placeholder  string // empty for a boolean flag
	usage, group string
	defaultValue string
	example      string // set if the flag is required
	needs        string // another flag that must be set with this one
	repeatable   bool
	set          func(string) error
}

// flag declares a flag. The spec has the form "name,alias PLACEHOLDER".
func (r *runner) flag(spec, usage string, set func(string) error) *option {
	names, placeholder, _ := strings.Cut(spec, " ")
	o := &option{names: strings.Split(names, ","), placeholder: placeholder, usage: usage, group: r.group, set: set}
	r.options = append(r.options, o)
	return o
}

// bind declares a flag whose parsed value is stored in *target.
func bind[T any](r *runner, target *T, parse func(string) (T, error), spec, usage string) *option {
	o := r.flag(spec, usage, func(text string) (err error) {
		*target, err = parse(text)
		return err
	})
	if !reflect.ValueOf(target).Elem().IsZero() {
		o.def(*target)
	}
	return o
}

// bindRepeated declares a flag that may be repeated. Each value is appended to *target.
func bindRepeated[T any](r *runner, target *[]T, parse func(string) (T, error), spec, usage string) {
	r.flag(spec, usage+" (repeatable)", func(text string) error {
		value, err := parse(text)
		*target = append(*target, value)
		return err
	}).repeatable = true
}

func (r *runner) boolFlag(target *bool, spec, usage string) *option {
	return bind(r, target, strconv.ParseBool, spec, usage)
}

// isSet reports whether the user gave any of the flags. A Boolean flag that is false counts as absent, because a script
// such as the GitHub Action writes --allocs-only=false when its own setting is off.
func (r *runner) isSet(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		on, isBool := r.cli.Value(name).(bool)
		return r.isGiven(name) && (on || !isBool)
	})
}

// isGiven is like isSet for one flag, but also counts a Boolean flag that is false. The method IsSet of urfave/cli gives
// the same answer, but runs a regular expression on the name of every other flag.
func (r *runner) isGiven(name string) bool { return slices.Contains(r.cli.LocalFlagNames(), name) }

// setFlags applies values as if the user had given them.
func (r *runner) setFlags(values map[string]string) error {
	for _, o := range r.options {
		value, given := values[o.names[0]]
		if !given {
			continue
		}
		if err := r.cli.Set(o.names[0], value); err != nil {
			return err
		}
		if err := o.apply(r); err != nil {
			return err
		}
	}
	r.describeInput()
	return nil
}

// commandLine returns the command for the user to repeat. It leaves out the flags that can hold secrets, and an output
// path outside the working directory.
func (r *runner) commandLine() words.CommandLine {
	line := words.CommandLine{Words: append(strings.Fields(r.path), r.args...)}
	for _, o := range r.options {
		name, value := o.names[0], r.cli.String(o.names[0])
		if !r.isGiven(name) || name == "X" || name == "schema-registry" && strings.Contains(value, "@") {
			continue
		}
		if name == "output" && !filepath.IsLocal(value) {
			value = "review" + filepath.Ext(value)
		}
		line.Flags = append(line.Flags, words.Flag{Name: name, Value: value, Boolean: o.placeholder == ""})
	}
	return line
}

// conflict returns an error if a flag is set together with any of the others.
func (r *runner) conflict(name string, others ...string) error {
	for _, other := range others {
		if r.isSet(name) && r.isSet(other) {
			return exit.Conflict(name, other)
		}
	}
	return nil
}

func (o *option) def(value any)           { o.defaultValue = fmt.Sprint(value) }
func (o *option) required(example string) { o.example = example }
func (o *option) requires(other string)   { o.needs = other }

func (o *option) flag() cli.Flag {
	switch {
	case o.placeholder == "":
		return &cli.BoolFlag{Name: o.names[0], Aliases: o.names[1:], Usage: o.usage}
	case o.repeatable:
		return &cli.StringSliceFlag{Name: o.names[0], Usage: o.usage, TakesFile: true}
	}
	return &cli.StringFlag{Name: o.names[0], Aliases: o.names[1:], Usage: o.usage, TakesFile: true}
}

// apply parses the flag's value or its default.
func (o *option) apply(r *runner) error {
	name := o.names[0]
	var values []string
	switch set := r.isSet(name); {
	case set && o.needs != "" && !r.isSet(o.needs):
		return exit.Usagef("--%s also needs --%s; see %s --help", name, o.needs, r.path)
	case o.repeatable:
		values = r.cli.StringSlice(name)
	case set:
		values = []string{r.cli.String(name)}
	case o.example != "":
		return exit.Usagef("--%s is required (%s), for example --%[1]s %[3]s", name, o.usage, o.example)
	case o.defaultValue != "":
		values = []string{o.defaultValue}
	}
	for _, value := range values {
		if err := o.set(value); err != nil {
			return exit.Usagef("--%s: %w", name, err)
		}
	}
	return nil
}

// reorderArguments returns the command path, then the flags, then the other arguments, because
// urfave/cli stops parsing flags at the first argument.
func reorderArguments(c *cli.Command, args []string) ([]string, error) {
	path := []string{c.Name}
	if len(args) > 0 && args[0] == "help" {
		args = slices.Concat(args[1:], []string{"--help"})
	}
	if len(args) == 1 && slices.Contains([]string{"version", "--version", "-v"}, args[0]) {
		return append(path, "--version"), nil
	}
	for len(c.Subcommands) > 0 {
		if len(args) == 0 || isHelp(args[0]) {
			return append(path, "--help"), nil
		}
		sub := c.Command(args[0])
		if sub == nil {
			return nil, exit.Usagef("unknown command %q; %s", args[0], config.Suggest(args[0], commandNames(c.Subcommands)))
		}
		c = sub
		path = append(path, args[0])
		args = args[1:]
	}
	reordered, err := flagsFirst(c, args)
	if err != nil {
		return nil, exit.Usagef("%w\nRun \"%s --help\" for usage.", err, strings.Join(path, " "))
	}
	return append(path, reordered...), nil
}

func isHelp(arg string) bool { return arg == "-h" || arg == "--help" || arg == "-help" }

func flagsFirst(c *cli.Command, args []string) ([]string, error) {
	var flags, positional []string
	seen := map[cli.Flag]bool{}
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			break
		} else if isHelp(arg) {
			return []string{"--help"}, nil
		} else if len(arg) < 2 || arg[0] != '-' {
			positional = append(positional, arg)
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		i := slices.IndexFunc(c.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
		if i < 0 {
			return nil, unknownFlag(c, arg)
		}
		flag := c.Flags[i]
		// urfave/cli would silently drop the first value.
		if _, repeatable := flag.(*cli.StringSliceFlag); seen[flag] && !repeatable {
			return nil, fmt.Errorf("--%s is given twice; give it once, with commas if it takes a list", flag.Names()[0])
		}
		seen[flag] = true
		flags = append(flags, arg)
		_, isBool := flag.(*cli.BoolFlag)
		if _, err := strconv.ParseBool(value); isBool && hasValue && err != nil {
			return nil, fmt.Errorf("--%s: %q is not true or false; give the flag without a value", flag.Names()[0], value)
		}
		if !isBool && !hasValue {
			if len(args) == 0 {
				return nil, fmt.Errorf("%s needs a value", arg)
			}
			flags = append(flags, args[0])
			args = args[1:]
		}
	}
	return slices.Concat(flags, []string{"--"}, positional, args), nil
}

func unknownFlag(c *cli.Command, arg string) error {
	arg, _, _ = strings.Cut(arg, "=")
	if _, err := strconv.ParseFloat(arg, 64); err == nil {
		return fmt.Errorf("unknown flag %s; put negative keys after --", arg)
	}
	if c.Name == "scan" && (arg == "-t" || arg == "--topic") {
		return fmt.Errorf("unknown flag %s; the topic is an argument, as in keyspread scan orders", arg)
	}
	if connects := slices.Contains(flagNames(c), "--command-config"); connects && arg == "-F" {
		return fmt.Errorf("unknown flag %s; use --command-config FILE", arg)
	} else if connects && (arg == "-b" || arg == "--bootstrap-server") {
		return fmt.Errorf("unknown flag %s; name the brokers in the input, as in kafka://localhost:9092/orders", arg)
	}
	if c.Name == "check" && (arg == "-p" || arg == "--partitions") {
		return fmt.Errorf("unknown flag %s; the contract has today's count, and --to checks a proposed one", arg)
	}
	if name, ok := config.Closest(arg, flagNames(c)); ok {
		return fmt.Errorf("unknown flag %s; did you mean %s?", arg, name)
	}
	longer := slices.DeleteFunc(flagNames(c), func(name string) bool { return !strings.HasPrefix(name, arg+"-") })
	if len(longer) > 0 {
		return fmt.Errorf("unknown flag %s; did you mean %s?", arg, strings.Join(longer, " or "))
	}
	return fmt.Errorf("unknown flag %s", arg)
}
