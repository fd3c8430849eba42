package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/workload"
)

// open opens a key source: a file, - for standard input, or an embedded one
// such as example:npm. The name returned is the one for messages.
func open(c *cli.Context, path string) (io.ReadCloser, string, error) {
	stdin, name := c.App.Reader, path
	switch {
	case path == "-":
		name = "standard input"
	case strings.HasPrefix(path, scenario.ExamplePrefix):
		content, file, err := scenario.OpenInput(path)
		if err != nil {
			return nil, "", usageError{err}
		}
		stdin, path, name = content, "-", file
	}
	if err := notInput(c, path); err != nil {
		return nil, "", err
	}
	r, err := ingest.Open(path, stdin)
	if hint := workload.SuggestKeySpace(path); hint != "" && errors.Is(err, fs.ErrNotExist) {
		return nil, "", fmt.Errorf("%w; for synthetic keys write %s", err, hint)
	}
	if err != nil {
		return nil, "", err
	}
	return r, name, nil
}

// inputName returns a key source as results name it: the argument, nothing for
// standard input.
func inputName(path string) string {
	if path == "-" {
		return ""
	}
	return path
}

// notes returns a function that writes one line to standard error, for what a
// user should know beside the result.
func notes(c *cli.Context) func(string) {
	return func(line string) {
		if redacting(c) {
			line = withoutQuotes(line)
		}
		fmt.Fprintf(c.App.ErrWriter, "%s: %s\n", c.Command.HelpName, line)
	}
}
