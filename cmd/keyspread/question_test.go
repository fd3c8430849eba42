package main

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// This file has what the tests of the setup share. They ask one question in several ways, and compare the replies.

// A question is a command line. A Boolean flag has an empty value.
type question struct {
	args  []string // the command and its arguments
	flags map[string]string
}

// with returns the question with further or other flags, as in "--rate 5/s --joined".
func (q question) with(flags string) question {
	q.flags = maps.Collect(maps.All(q.flags))
	for flag := range strings.SplitSeq(" "+flags, " --") {
		if name, value, _ := strings.Cut(flag, " "); name != "" {
			q.flags[name] = value
		}
	}
	return q
}

func (q question) words() []string {
	words := slices.Clone(q.args)
	for _, name := range slices.Sorted(maps.Keys(q.flags)) {
		words = append(words, strings.TrimSuffix("--"+name+"="+q.flags[name], "="))
	}
	return words
}

func (q question) String() string { return "keyspread " + strings.Join(q.words(), " ") }

// A reply is all that a command has printed.
type reply struct {
	code           int
	stdout, stderr string
}

// ask runs a command with simulations of at most so many records.
func ask(t *testing.T, records int, words ...string) reply {
	var stdout, stderr strings.Builder
	code := shortened(rootCommand, records).run(t.Context(), words, strings.NewReader(""), &stdout, &stderr)
	return reply{code, stdout.String(), stderr.String()}
}

// answers reports whether the command has given a verdict, which may be a negative one.
func (r reply) answers() bool { return r.code == exitOK || r.code == exitCheckFailed }

// figuresOf returns a JSON result without the members that only repeat the question.
func figuresOf(t *testing.T, result string) string {
	t.Helper()
	var members map[string]any
	assert.NilError(t, json.Unmarshal([]byte(result), &members), result)
	for _, name := range []string{"setup", "assumptions", "parameters", "source", "input", "scenario", "seed"} {
		delete(members, name)
	}
	if steps, ok := members["steps"].([]any); ok {
		members["steps"] = slices.DeleteFunc(steps, func(step any) bool { return step.(map[string]any)["action"] == "save-plan" })
	}
	text, err := json.Marshal(members)
	assert.NilError(t, err)
	return string(text)
}
