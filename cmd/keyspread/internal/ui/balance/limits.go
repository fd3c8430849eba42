package balance

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// A Trial says how to give limits back to a saved plan.
type Trial struct {
	Save string // the command that writes the plan; may be empty
	// Arguments are the plan and any input, quoted for a shell.
	Arguments string
	// Flags returns those that give the situation of a limit, apart from its group. It may be nil.
	Flags func(metrics.Limit) []words.Flag
}

// AddTrials adds a verbose table with a command for each row of [reports.LimitsTable] that a simulation or a check can show.
func AddTrials(d *document.Document, limits metrics.Limits, t Trial) {
	table := d.VerboseTable("To try those limits:")
	table.Commands = true
	commands := []string{t.Save}
	for _, l := range reports.NearestLimits(limits) {
		commands = append(commands, t.command(l))
	}
	for _, command := range words.NonEmpty(commands) {
		table.Add(cell.Text("command", command))
	}
}

// command is empty for a limit that is only arithmetic.
func (t Trial) command(l metrics.Limit) string {
	var values []string
	for _, level := range []*float64{l.Target, l.Overload} {
		if text := trialValue(l, level); text != "" && !slices.Contains(values, text) {
			values = append(values, text)
		}
	}
	name := map[metrics.Change]string{
		metrics.RateGrows: "rate", metrics.TimeGrows: "processing-time", metrics.SpeedFalls: "consumer-rate", metrics.ConsumersLost: "consumers",
		metrics.KeyGrows: "workload.topKeyRate", metrics.TenantGrows: "workload.topTenantRate",
	}[l.Change]
	var flags []words.Flag
	if t.Flags != nil {
		flags = slices.DeleteFunc(t.Flags(l), func(f words.Flag) bool { return f.Name == name })
	}
	if l.Group != "" {
		flags = append(flags, words.Flag{Name: "group", Value: l.Group})
	}
	command := "simulate"
	switch isWrites := l.Bottleneck == metrics.BusiestPartition; {
	case name == "" || values == nil || isWrites && l.Change != metrics.RateGrows:
		return ""
	case isWrites: // A simulation has no limit on the writes.
		command, flags = "check", append(flags, words.Flag{Name: name, Value: values[len(values)-1]})
	default:
		flags = append(flags, words.Flag{Name: "sweep", Value: name + "=" + strings.Join(values, ",")})
	}
	return fmt.Sprintf("keyspread %s %s %s", command, t.Arguments, words.CommandLine{Flags: flags}.Without())
}

// trialValue returns a level of a limit as the value of a flag. It is empty if the level is never reached, or is passed at 0.
func trialValue(l metrics.Limit, level *float64) string {
	switch {
	case level == nil || *level == 0 || l.Change == metrics.ConsumersLost && int(*level) == l.Consumers:
		return ""
	case l.Change == metrics.ConsumersLost:
		return strconv.Itoa(l.Consumers - int(*level))
	case l.Unit == "seconds":
		return units.Duration(units.Round(*level*1e9, reports.LimitDigits)).String()
	}
	return units.Rate{PerSecond: units.Round(*level, reports.LimitDigits), Bytes: l.Unit == "bytes/s"}.String()
}
