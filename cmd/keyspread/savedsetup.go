package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/textfile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file writes the setup into the JSON of a result, and runs such a setup again.

// A savedSetup is a question as it was asked.
type savedSetup struct {
	Schema    string                `json:"schema"`
	Command   string                `json:"command"`
	Arguments []string              `json:"arguments"`
	Flags     map[string]flagValues `json:"flags"`
	// Origins says where the values that are no defaults came from. It is only for the reader, because they are found again.
	Origins map[string]string `json:"origins,omitempty"`

	inResult bool // it was read from a whole result
}

// flagValues are the texts of a flag. In JSON, they are a list only if there are several.
type flagValues []string

// MarshalJSON implements json.Marshaler.
func (v flagValues) MarshalJSON() ([]byte, error) {
	if len(v) == 1 {
		return json.Marshal(v[0])
	}
	return json.Marshal([]string(v))
}

// UnmarshalJSON also takes a number or a Boolean, as people write them when they edit the file.
func (v *flagValues) UnmarshalJSON(text []byte) error {
	switch text[0] {
	case '[':
		return json.Unmarshal(text, (*[]string)(v))
	case '"':
		*v = flagValues{""}
		return json.Unmarshal(text, &(*v)[0])
	}
	*v = flagValues{string(text)}
	return nil
}

// isSaved reports whether a flag is a part of the question. The others can hold secrets, or say where to write and to connect,
// which a file from somebody else must not decide.
func (o *option) isSaved() bool {
	return o.group != outputGroup && o.group != connectionGroup && o.group != scenarioGroup &&
		!slices.Contains([]string{"schema-registry", "bootstrap-server", "dry-run", "warn-only"}, o.names[0])
}

// savedSetup returns the question of the command line, with the origins of a setup that was built from it. That may be nil.
func (r *runner) savedSetup(built *setup.Setup) *savedSetup {
	s := &savedSetup{
		Schema: input.SetupSchema, Command: r.cli.Command.Name, Arguments: []string{},
		Flags: map[string]flagValues{}, Origins: map[string]string{},
	}
	for _, arg := range r.args { // JSON cannot hold every file name, which must not cost the user the result.
		s.Arguments = append(s.Arguments, strings.ToValidUTF8(arg, "\uFFFD"))
	}
	for _, o := range r.options {
		if name := o.names[0]; o.isSaved() && r.isGiven(name) {
			s.Flags[name] = o.given(r)
		}
	}
	if built != nil {
		for name, origin := range built.Origins() {
			if origin != setup.Default {
				s.Origins[name] = origin.String()
			}
		}
	}
	return s
}

// useSavedSetup replaces a first argument that is a saved setup with its arguments, and applies its flags. The flags of the
// command line take precedence. To the command plan, a saved plan stands for its setup.
func (r *runner) useSavedSetup() error {
	if len(r.args) == 0 || r.setup.Purpose == setup.Checking && !input.IsFile(r.args[0]) {
		return nil
	}
	path := r.args[0]
	source, err := r.source.Identify(r.ctx, path)
	if err != nil || source.Kind != input.SavedSetup && (source.Kind != input.Plan || r.setup.Purpose != setup.Planning) {
		return nil //nolint:nilerr // The command reports an unreadable argument after any mistake in its flags.
	}
	saved, err := input.ReadFile(r.ctx, r.source, path, readSetup)
	if err != nil {
		return err
	}
	if saved.inResult && saved.Command == "plan" && r.setup.Purpose != setup.Planning {
		return exit.Usagef("%s is an answer of keyspread plan, but has no consumers to judge; plan again with one key, and with "+
			"--consumer-rate or --processing-time", path)
	}
	if len(r.args) > 1 {
		return exit.Usagef("%s names its own input; remove %q", path, r.args[1])
	}
	r.args = nil
	for _, arg := range saved.Arguments {
		r.args = append(r.args, besideIfMoved(path, arg))
	}
	for _, name := range slices.Sorted(maps.Keys(saved.Flags)) {
		if o := r.option(name); o == nil || !o.isSaved() {
			return exit.Usagef("%s has the flag %q, which %s does not take from a file; give it to keyspread %s, or remove that flag",
				path, name, r.path, words.Printable(saved.Command))
		}
	}
	typed := r.savedSetup(nil).Flags
	for _, o := range r.options {
		for _, value := range saved.Flags[o.names[0]] {
			if o.isReplaced(value, typed) {
				continue
			}
			if strings.Contains(o.placeholder, "FILE") {
				value = besideIfMoved(path, value)
			}
			if err := r.cli.Set(o.names[0], value); err != nil {
				return exit.Usagef("%s: --%s: %w", path, o.names[0], err)
			}
		}
	}
	return nil
}

// isReplaced reports whether the flags of the command line take the place of a saved value.
func (o *option) isReplaced(value string, typed map[string]flagValues) bool {
	name := o.names[0]
	switch {
	case name == "consumer-rate" || name == "processing-time":
		return typed["consumer-rate"] != nil || typed["processing-time"] != nil
	case name == "peak-factor" && typed["rate"] != nil: // It belongs to the saved rate.
		return true
	case o.repeatable:
		path, _, _ := strings.Cut(value, "=")
		return slices.ContainsFunc(typed[name], func(other string) bool { return strings.HasPrefix(other, path+"=") })
	}
	return typed[name] != nil
}

// besideIfMoved returns a path as it was typed or, if only that exists, the same path from the folder of a file.
func besideIfMoved(file, path string) string {
	if _, err := os.Stat(path); err == nil {
		return path
	}
	return cmp.Or(input.Named(path).FoundFrom(file), path)
}

// readSetup reads a setup, or the result that has one.
func readSetup(file io.Reader, name string) (*savedSetup, error) {
	var result struct {
		savedSetup
		Setup *savedSetup
	}
	text, err := textfile.ReadAll(file, limits.Report)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err := json.NewDecoder(bytes.NewReader(text)).Decode(&result); err != nil {
		return nil, exit.Usagef("%s: %w; save the JSON of the command again", name, err)
	}
	saved := cmp.Or(result.Setup, &result.savedSetup)
	if saved.Schema != input.SetupSchema {
		return nil, exit.Usagef("%s has no setup to run again; to start from this plan, give an INPUT and --base %s", name, words.ShellQuote(name))
	}
	saved.inResult = result.Setup != nil
	return saved, nil
}
