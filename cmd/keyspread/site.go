package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

// site adds the files of a plan. The output of this run can be deployed only if it has the real keys.
func (o *planOptions) site(r *runner, a *plan.Advice, hasRealKeys bool) views.Site {
	s := r.source.Site(o.name, o.input, r.consumerClient())
	s.PlanFile = r.out.Path
	if a.Demand.MeasuredRate {
		s.Stated = r.commandLine("output", "format", "figures", "chart") + o.measuredFlags()
	}
	s.SavedRate = o.base != nil && !r.isSet("rate") && o.traffic.Trace == nil && o.traffic.Timeline == nil
	if in := o.input; in != nil {
		p := in.Profile.Producer
		hashed := p != nil && p.Exact && p.Client == o.topic.Client.Name
		if in.Scan != nil {
			s.KeyField = in.Scan.KeyField
		}
		s.Switches = s.KeyField != "" || r.source.Files.Columns.Partition == "-" && !hashed && o.base == nil
	}
	if r.out.Format != reports.JSON || !r.out.ToFile() || !hasRealKeys {
		s.PlanFile = "plan.json"
		if s.Switches { // The deployed plan may have that name, and is needed to go back.
			s.PlanFile = "new-plan.json"
		} else if o.base != nil {
			s.PlanFile = "new-" + filepath.Base(o.basePath)
		}
		s.Save = o.repeatCommand(r, a) + " -o " + s.PlanFile
	}
	if o.group == "" { // The steps concern every group, and not only a selected one.
		for _, g := range o.groups {
			if g.HasOffsets() { // Otherwise it has no lag to show.
				s.Groups = append(s.Groups, g.Name)
			}
		}
		slices.Sort(s.Groups)
	}
	s.Live = source.IsTopic(r.cli.Args().First())
	if !s.Live {
		return s
	}
	if t := o.traffic.Timeline; t != nil && !r.isSet("rate") && o.demand.By != placement.Bytes {
		// The last bucket is usually incomplete, so the minute ends before it.
		whole := t.Records[:len(t.Records)-1]
		minute := whole[max(0, len(whole)-int(max(1, 60/t.Width))):]
		for _, records := range minute {
			s.LatestRate += float64(records) / float64(int64(len(minute))*t.Width)
		}
	}
	for _, flag := range []string{"key", "tenant", "key-schema", "value-schema", "schema-registry"} {
		value := r.cli.String(flag)
		hasPassword := flag == "schema-registry" && strings.Contains(value, "@")
		if r.isSet(flag) && !hasPassword {
			s.FieldFlags += fmt.Sprintf(" --%s %s", flag, input.ShellQuote(value))
		}
	}
	if periods := o.input.Scan.Periods; periods != nil { // check would read all, and judge the plan by an old peak.
		s.FieldFlags += " --since " + periods[len(periods)-1].Since.Format(time.RFC3339)
	}
	return s
}

// source returns what simulate needs to read the input of a plan again, or nil without an input.
func (o *planOptions) source(r *runner) *views.Source {
	if o.input == nil {
		return nil
	}
	s := &views.Source{Path: r.args[0], Flags: map[string]string{}}
	if path, err := scenario.RelativeSource(r.out.Path, s.Path); err == nil { // Standard input has no other name.
		s.Path = path
	}
	for _, flag := range source.SavedFlags {
		if r.isSet(flag) {
			s.Flags[flag] = r.cli.String(flag)
		}
	}
	if scan := o.input.Scan; scan != nil && source.IsTopic(s.Path) { // A relative time would mean other records tomorrow.
		for flag, at := range map[string]time.Time{"since": scan.Since, "until": scan.Until} {
			if !at.IsZero() {
				s.Flags[flag] = at.Format(time.RFC3339Nano)
			}
		}
		s.Periods = scan.Periods
		s.IdleSeconds = scan.Idle.Truncate(time.Minute).Seconds() // Less is normal between two records.
		s.Compacted = scan.Assignment.Compacted
	}
	return s
}

// periodFlags returns the flags that select the same records of a live topic again, each after a space. No flags
// select two periods without all the records between them, so a later run must find those periods again.
func (o *planOptions) periodFlags() (flags string) {
	scan := o.input.Scan
	if len(scan.Periods) > 1 {
		return ""
	}
	if !scan.Since.IsZero() {
		flags += " --since " + scan.Since.Format(time.RFC3339Nano)
	}
	if !scan.Until.IsZero() {
		flags += " --until " + scan.Until.Format(time.RFC3339Nano)
	}
	return flags
}

// repeatCommand returns a command that makes the same plan again. For a live topic, it states all that was measured.
func (o *planOptions) repeatCommand(r *runner, a *plan.Advice) string {
	without := []string{"output", "format", "figures", "chart", "verbose", "redact", "steps"}
	if !source.IsTopic(r.cli.Args().First()) {
		return r.commandLine(without...)
	}
	var limit string
	if a.Demand.LimitsCount() && a.Demand.To == 0 { // The command states the throughput, which alone would allow more.
		without = append(without, "max-partitions")
		limit = fmt.Sprint(" --max-partitions ", a.Plans[0].Partitions)
	}
	command := r.commandLine(append(without, "observe", "since", "until")...) + o.periodFlags() + o.measuredFlags() + limit
	if o.planned != nil && o.planned.Assignor != "" && !r.isSet("assignor") {
		command += " --assignor " + string(o.planned.Assignor)
	}
	return command + " --observe 0s"
}

// measuredFlags states a measured throughput, and the group that the plan is for. Each flag follows a space.
func (o *planOptions) measuredFlags() (flags string) {
	if o.demand.MeasuredRate {
		flags = fmt.Sprintf(" --consumer-rate %s/s", strconv.FormatFloat(o.demand.ConsumerRate, 'f', -1, 64))
	}
	if len(o.groups) > 1 {
		flags += " --group " + input.ShellQuote(o.planned.Name)
	}
	return flags
}
