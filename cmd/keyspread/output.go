package main

import (
	"bufio"
	"io"
	"os"

	"github.com/keyspread/keyspread/reports"
	"github.com/urfave/cli/v2"
)

// writeOutput calls write with the file of --output, which appears only once it
// is complete, or with standard output.
func writeOutput(c *cli.Context, write func(io.Writer) error) error {
	buffered := func(w io.Writer) error {
		b := bufio.NewWriterSize(w, 64<<10)
		if err := write(b); err != nil {
			return err
		}
		return b.Flush()
	}
	if path := c.String(outputFlag.Name); path != "" && path != "-" {
		return reports.WriteFile(path, buffered)
	}
	return buffered(c.App.Writer)
}

// show writes a scenario as it is.
func show(c *cli.Context, r io.Reader) error {
	return writeOutput(c, func(w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	})
}

// notInput refuses an output file that is the input: the result would replace the
// data it was made from.
func notInput(c *cli.Context, input string) error {
	in, err := os.Stat(input)
	if stdin, ok := c.App.Reader.(*os.File); ok && input == "-" {
		in, err = stdin.Stat() // it may be a file
	}
	if err != nil {
		return nil
	}
	for _, flag := range []string{outputFlag.Name, scenarioFlag.Name} {
		if out, err := os.Stat(c.String(flag)); err == nil && os.SameFile(in, out) && out.Mode().IsRegular() {
			return usagef("--%s %s is the input: name another file", flag, c.String(flag))
		}
	}
	return nil
}

// An escapingWriter keeps control characters in keys and file names away from the terminal.
type escapingWriter struct{ raw io.Writer }

func (w escapingWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.raw, reports.EscapeControls(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}
