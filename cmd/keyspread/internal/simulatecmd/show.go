package simulatecmd

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

// Show writes the scenario file, or the scenario that is equivalent to an INPUT. The flags, quoted for a shell, are
// those that are needed to read the input. The findings are about that input.
func Show(ctx context.Context, st study.Study, out *ui.Writer, flags []string) ([]finding.Finding, error) {
	source, err := st.Reader.Identify(ctx, st.Args[0])
	stated := slices.ContainsFunc(slices.Collect(maps.Values(st.Origins())), func(o setup.Origin) bool { return o == setup.FromFlag })
	switch {
	case err != nil:
		return nil, err
	case source.Kind == input.Plan:
		return nil, exit.Usagef("--show needs a scenario or an INPUT; for the scenario of a plan, use --format json")
	case len(st.Args) > 1:
		return nil, exit.Usagef("give one INPUT or scenario, not %d", len(st.Args))
	case len(st.Keys) > 1 || st.OrderedBy != "":
		return nil, exit.Usagef("a scenario has one key; give one --key and no --ordered-by, or remove --show")
	case out.Redacted:
		return nil, exit.Usagef("--show prints the file unchanged; remove --show or --redact")
	case source.Kind == input.Scenario && stated:
		return nil, exit.Usagef("--show prints the file unchanged; remove --show or the flags for the traffic")
	case source.Kind == input.Scenario:
		file, err := st.Reader.ReadScenario(ctx, source.Path)
		if err != nil {
			return nil, err
		}
		return nil, out.Print(file.Text())
	}
	s := &st.Setup
	if err := s.Build(ctx, source.Path); err != nil {
		return nil, err
	}
	text, err := equivalent(ctx, s, out.Path, flags)
	if err != nil {
		return nil, err
	}
	return s.Findings, out.Print(text)
}

// equivalent returns the scenario file that is equivalent to an INPUT. Its paths are relative to the output file. A
// comment names the flags.
func equivalent(ctx context.Context, s *setup.Setup, output string, flags []string) (string, error) {
	sc, err := s.Equivalent(ctx)
	if err == nil {
		err = sc.ListStandard()
	}
	if err != nil {
		return "", err
	}
	sc.DescribeUsers()
	path, err := s.Source.RelativeTo(output)
	if err != nil {
		return "", exit.Usagef("--show: %w", err)
	}
	if sc.Workload.Replay != nil {
		sc.Workload.Replay.Trace = path
	} else if sc.Workload.Profile != "" {
		sc.Workload.Profile = path
	}
	sc.Workload.Coverage = config.Share(s.Reader.Options().Files.Coverage)
	file, err := config.Marshal(sc)
	if err != nil {
		return "", err
	}
	text := string(file)
	if len(flags) > 0 {
		text = "# Run this scenario with " + document.EscapeText(strings.Join(flags, " ")) + "\n" + text
	}
	if s.Assumed != nil {
		text = "# The consumers are assumed to be half busy. Enter the real rates before you rely on a time or a backlog.\n" + text
	}
	if sc.SelectsWindows() {
		s.Notef("a scenario file cannot select those windows, so this one is not equivalent")
		text = "# This scenario has the key shares of the whole input, without its bursts.\n" + text
	}
	return text, nil
}
