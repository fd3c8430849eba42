package simulatecmd

import (
	"context"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

// Show writes the scenario file, or the scenario that is equivalent to an INPUT. The flags, quoted for a shell, are
// those that are needed to read the input.
func (o *Request) Show(ctx context.Context, out *ui.Writer, flags []string) error {
	switch {
	case input.IsPlan(o.Path):
		return exit.Usagef("--show needs a scenario or an INPUT; for the scenario of a plan, use --format json")
	case len(o.Inputs) > 0:
		return o.tooManyScenarios()
	case len(o.Keys) > 1 || o.OrderedBy != "":
		return exit.Usagef("a scenario has one key; give one --key and no --ordered-by, or remove --show")
	case out.Redacted:
		return exit.Usagef("--show prints the file unchanged; remove --show or --redact")
	case o.HasKeys:
		text, err := o.equivalent(ctx, out.Path, flags)
		if err != nil {
			return err
		}
		return out.Print(text)
	case o.SetsTraffic:
		return exit.Usagef("--show prints the file unchanged; remove --show or the flags for the traffic")
	}
	file, _, err := o.Source.OpenScenario(ctx, input.BuiltIn, o.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	return out.Write(ui.CopyFrom(file))
}

// equivalent returns the scenario file that is equivalent to an INPUT. Its paths are relative to the output file. A
// comment names the flags.
func (o *Request) equivalent(ctx context.Context, output string, flags []string) (string, error) {
	s, t, err := o.Build(ctx)
	if err != nil {
		return "", err
	}
	path, err := scenario.RelativeSource(output, o.Path)
	if err != nil {
		return "", exit.Usagef("--show: %w", err)
	}
	if s.Workload.Replay != nil {
		s.Workload.Replay.Trace = path
	} else if s.Workload.Profile != "" {
		s.Workload.Profile = path
	}
	s.Workload.Coverage = config.Share(o.Source.Options().Files.Coverage)
	file, err := config.Marshal(s)
	if err != nil {
		return "", err
	}
	text := string(file)
	if len(flags) > 0 {
		text = "# Run this scenario with " + document.EscapeText(strings.Join(flags, " ")) + "\n" + text
	}
	if o.Assumed != nil {
		text = "# The consumers are assumed to be half busy. Enter the real rates before you rely on a time or a backlog.\n" + text
	}
	if t.PeakRate > 0 {
		o.Source.Console.Note("a scenario file cannot select those windows, so this one is not equivalent")
		text = "# This scenario has the key shares of the whole input, without its bursts.\n" + text
	}
	return text, nil
}
