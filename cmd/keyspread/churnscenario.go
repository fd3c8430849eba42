package main

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/reports"
)

var scenarioFlag = &cli.StringFlag{
	Name:  "scenario",
	Usage: "write the change to `FILE` as a scenario for simulate; takes --lag and --rate",
}

// writeChurnScenario writes the only change as a scenario, if that is asked for, and
// says how to play it.
func writeChurnScenario(c *cli.Context, source string, changes []*placement.Churn) error {
	file := c.String(scenarioFlag.Name)
	if file == "" {
		return nil
	}
	named, err := scenario.RelativeSource(file, source)
	if err != nil {
		return usagef("--scenario: %w", err)
	}
	text, err := scenario.FromChurn(changes[0], named)
	if err != nil {
		return usagef("--scenario: %w", err)
	}
	if err := reports.WriteFile(file, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}); err != nil {
		return err
	}
	command := "keyspread simulate " + ingest.ShellQuote(file)
	for _, f := range []cli.Flag{nullMarkerFlag, inputFormatFlag, columnsFlag, skipBadFlag} {
		if name := f.Names()[0]; c.IsSet(name) { // with =, since what follows --columns and a space is redacted
			command += fmt.Sprintf(" --%s=%s", name, ingest.ShellQuote(fmt.Sprint(c.Value(name))))
		}
	}
	notes(c)("to simulate this change: " + command)
	return nil
}
