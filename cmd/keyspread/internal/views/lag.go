package views

import (
	"cmp"
	"strconv"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"

	"fmt"
	"regexp"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/reports"
)

// Groups holds the consumer groups of a live topic.
type Groups struct {
	Active   []*Group     `json:"groups,omitempty"` // a plan is for the first
	Inactive []*lag.Group `json:"-"`                // have offsets, but do not run
	Measured bool         `json:"-"`                // the user has not stated the throughput
}

// A Group is a measured group with its part of a plan.
type Group struct {
	*lag.Group
	Consumers int `json:"consumers,omitempty"` // under the first plan; 0 if that is infeasible or does not serve it
}

// Unplanned is the JSON output of the plan command if no group has shown its throughput, or no record has a key.
type Unplanned struct {
	Schema string `json:"schema"`
	Topic  string `json:"topic"`
	Groups
	Unkeyed *plan.Demand `json:"-"` // set if the throughput is known, but the keys are missing
}

// request says what a plan needs.
func (u *Unplanned) request() string {
	g := u.Active[0]
	if d := u.Unkeyed; d != nil {
		throughput := fmt.Sprintf("--consumer-rate %s/s", strconv.FormatFloat(d.ConsumerRate, 'f', -1, 64))
		if d.PerThread {
			throughput = fmt.Sprintf("--processing-time %.4gms", 1000/d.ConsumerRate)
		}
		return fmt.Sprintf("No record has a key. To plan for even load, put the peak rate into: keyspread plan --topic %s "+
			"-p %d --consumers %d --rate %.0f/s %s", input.ShellQuote(u.Topic), d.Partitions,
			max(1, d.Consumers), cmp.Or(d.Rate, max(1, g.ArrivalRate)), throughput)
	}
	const request = "For a plan, give the throughput of one consumer with --consumer-rate, or the time for one record " +
		"with --processing-time."
	if g.ConsumerRateAtLeast == 0 {
		return request
	}
	return fmt.Sprintf("A healthy consumer processes at least %s, but only a backlog shows its capacity. %s",
		roughRate(g.ConsumerRateAtLeast), request)
}

// Lag says how the groups are doing, and asks for what a plan needs. It has a failed check.
func Lag(u *Unplanned) *reports.Document {
	u.Schema = schema("lag")
	g := u.Active[0]
	request := u.request()
	d := &reports.Document{
		Title: "Consumer lag: " + u.Topic, Summary: append(u.diagnosis(), request), Result: u,
		Basis:  fmt.Sprintf("Measured for %s from the committed offsets.", units.FormatSeconds(g.WatchedSeconds)),
		Checks: []reports.Check{{Subject: u.Topic, Rule: PlanRule, Status: reports.Failed, Message: request}},
	}
	u.addEvidence(d, false)
	d.Rows = u.members().Each
	return d
}

// diagnosis says why each group lags. If none does, it describes the first.
func (groups Groups) diagnosis() (lines []string) {
	for _, f := range groups.causes() {
		lines = append(lines, f.Text)
	}
	if lines == nil && groups.Active != nil {
		lines = append(lines, groups.Active[0].state())
	}
	return lines
}

// causes returns the causes as warnings, which remain when a blocker replaces the summary.
func (groups Groups) causes() (list []reports.Finding) {
	for _, g := range groups.Active {
		for i, causes := range groupBy(g.Causes, func(c lag.Cause) lag.Kind { return c.Kind }) {
			list = append(list, reports.Finding{Code: finding.Code(causes[0].Kind), Text: g.cause(causes, i > 0)})
		}
	}
	return list
}

// backlog gives the lag.
func (g *Group) backlog() string {
	if g.LagIsPartial {
		return "at least " + units.Plural(g.Lag, "record")
	}
	return units.Plural(g.Lag, "record")
}

// cause words the causes of one kind, of which the first is the worst.
func (g *Group) cause(causes []lag.Cause, also bool) string {
	c := causes[0]
	m := c.Member
	lags := fmt.Sprintf("Group %s lags by %s", g.Name, g.backlog())
	if also {
		lags = "It also lags"
	}
	switch c.Kind {
	case lag.StuckPartition:
		var partitions []int
		for _, c := range causes {
			partitions = append(partitions, c.Partitions...)
		}
		place := fmt.Sprint("at offset ", c.Offset)
		if c.Offset < 0 {
			place = "without a committed offset"
		}
		text := fmt.Sprintf("%s because partition %d is stuck: it has stayed %s for %s, on member %s.",
			lags, partitions[0], place, units.FormatSeconds(c.Seconds), memberName(m))
		if c.Handovers > 1 {
			text += fmt.Sprintf(" It has changed members %d times, so they may crash on it.", c.Handovers)
		}
		if len(partitions) > 1 {
			text += fmt.Sprintf(" Also stuck: %s.", list(partitions[1:], 8))
		}
		return text + " More partitions or consumers will not help. Look in that member's log for a record at " +
			"or after that offset that it retries or hangs on, and repair or dead-letter it. " +
			"If commits can be this rare, watch the group for longer."
	case lag.SlowMember:
		text := fmt.Sprintf("%s because member %s is slow: it processes %s, and others reach %s.",
			lags, memberName(m), roughRate(m.Rate), roughRate(c.PeerRate))
		if len(causes) > 1 {
			text += fmt.Sprintf(" In all, %d members are slow.", len(causes))
		}
		return text + " More partitions will not help. Restart or replace that member. If the lag follows its " +
			"partitions, their records take longer to process."
	case lag.HotKey:
		load := fmt.Sprintf("the backlog of member %s", memberName(m))
		if m.FallsBehind() {
			load = fmt.Sprintf("the %s that reach member %s, which processes %s",
				roughRate(m.ArrivalRate), memberName(m), roughRate(m.Rate))
		}
		return fmt.Sprintf("%s because of a hot key: %s, on partition %d, is %s of %s.",
			lags, inSentence(c.Key), c.Partitions[0], units.FormatPercent(c.KeyShare), load)
	}
	if !m.FallsBehind() {
		return fmt.Sprintf("%s because it had too few consumers for a burst. It will catch up by itself in about %s, so "+
			"a plan is needed only if such bursts recur.", lags, units.FormatSeconds(g.catchUpSeconds()))
	}
	return fmt.Sprintf("%s because it has too few consumers: the busiest of %d receives %s and processes %s.",
		lags, len(g.Members), roughRate(m.ArrivalRate), roughRate(m.Rate))
}

// catchUpSeconds returns the longest time that any member needs, among those that are catching up.
func (g *Group) catchUpSeconds() (longest float64) {
	for _, m := range g.Members {
		if m.Behind && !m.FallsBehind() {
			longest = max(longest, float64(m.Lag)/(m.Rate-m.ArrivalRate))
		}
	}
	return longest
}

// state describes a group whose lag has no cause.
func (g *Group) state() string {
	members, backlog := units.Plural(len(g.Members), "member"), g.backlog()
	switch {
	case !g.Active():
		return fmt.Sprintf("Group %s has no members, and lags by %s. If it is meant to run, start it.", g.Name, backlog)
	case len(g.Members) == 0:
		return fmt.Sprintf("Group %s commits offsets without members, as Flink does, so its consumers cannot be "+
			"measured. It lags by %s.", g.Name, backlog)
	case g.NoOffsets:
		return fmt.Sprintf("Group %s has no committed offset, so it cannot be measured. If it is meant to commit, "+
			"it has not finished its first poll: look in its log for a record that it hangs on.", g.Name)
	case g.WatchedSeconds == 0:
		return fmt.Sprintf("Group %s has %s, and lags by %s.", g.Name, members, backlog)
	case !g.Behind():
		return fmt.Sprintf("Group %s keeps up, with %s.", g.Name, members)
	case slices.ContainsFunc(g.Members, func(m *lag.Member) bool { return m.Behind && !m.Busy }):
		return fmt.Sprintf("Group %s lags by %s, but commits too rarely to show why. Try --observe %v.",
			g.Name, backlog, units.Duration(int64(g.WatchedSeconds/60+1)*60e9))
	}
	return fmt.Sprintf("Group %s lags by %s, but its %s will catch up in about %s.",
		g.Name, backlog, members, units.FormatSeconds(g.catchUpSeconds()))
}

func roughRate(perSecond float64) string { return units.FormatRate(units.Round(perSecond, 3)) }

// uuidTail matches what a member ID does not need in order to be told from the others.
var uuidTail = regexp.MustCompile(`(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func shortID(m *lag.Member) string { return uuidTail.ReplaceAllString(m.ID.Reveal(), "") }

func memberName(m *lag.Member) string { return fmt.Sprintf("%s (%s)", shortID(m), m.Host.Reveal()) }

// needsRepair reports whether a group has a fault that no plan cures.
func (groups Groups) needsRepair() bool {
	return slices.ContainsFunc(groups.Active, func(g *Group) bool {
		return len(g.Causes) > 0 && (g.Causes[0].Kind == lag.StuckPartition || g.Causes[0].Kind == lag.SlowMember)
	})
}

// drainSeconds returns the time in which today's members would clear their lag without new records, or 0 if that is
// unknown.
func (groups Groups) drainSeconds() (longest float64) {
	for _, g := range groups.Active {
		if g.LagIsPartial || groups.needsRepair() {
			return 0
		}
		for _, m := range g.Members {
			if m.Busy {
				longest = max(longest, float64(m.Lag)/m.Rate)
			}
		}
	}
	return longest
}

// growing returns the groups after the first that need more consumers.
func (groups Groups) growing() (list []*Group) {
	for i, g := range groups.Active {
		if i > 0 && g.Consumers > len(g.Members) {
			list = append(list, g)
		}
	}
	return list
}

// sizes gives each group but the first its consumer count.
func (groups Groups) sizes() string {
	if len(groups.Active) < 2 {
		return ""
	}
	var others []string
	for _, g := range groups.Active[1:] {
		switch {
		case g.Consumers == 0:
		case g.ConsumerRate > 0:
			others = append(others, fmt.Sprintf("%s needs %d", g.Name, g.Consumers))
		default:
			others = append(others, fmt.Sprintf("%s keeps its %d (capacity unknown)", g.Name, g.Consumers))
		}
	}
	text := fmt.Sprintf("These consumers are for group %s.", groups.Active[0].Name)
	if others != nil {
		text += fmt.Sprintf(" Of the other groups, %s.", list(others, 8))
	}
	return text
}

// measurement says where the throughput of a plan comes from. It is empty if the user has stated it.
func (groups Groups) measurement() string {
	if !groups.Measured || groups.Active == nil {
		return ""
	}
	g := groups.Active[0]
	busy := slices.DeleteFunc(slices.Clone(g.Members), func(m *lag.Member) bool { return !m.Busy })
	return fmt.Sprintf("That throughput was measured for %s on group %s, in which %d of %s had a backlog.",
		units.FormatSeconds(g.WatchedSeconds), g.Name, len(busy), units.Plural(len(g.Members), "member"))
}

// addEvidence adds the members, and what the diagnosis leaves open.
func (groups Groups) addEvidence(d *reports.Document, verbose bool) {
	members := groups.members()
	members.Verbose = verbose
	d.Tables = append(d.Tables, members)
	for _, g := range groups.Active {
		if g.Waiting != nil {
			d.Note("In group %s, these partitions waited while their members worked on others: %s. If one never "+
				"moves, it is stuck.", g.Name, list(g.Waiting, 8))
		}
	}
	var inactive []string
	for _, g := range groups.Inactive {
		inactive = append(inactive, fmt.Sprintf("%s (lag %s)", g.Name, units.FormatCount(g.Lag)))
	}
	if inactive != nil {
		d.Note("These groups have no members, and were not sized: %s. Unless they are abandoned, "+
			"any steps apply to them too.", list(inactive, 8))
	}
}

func (groups Groups) members() *reports.Table {
	t := new(reports.Table)
	for _, g := range groups.Active {
		for _, m := range g.Members {
			t.Add(
				text("group", g.Name), text("member", shortID(m)), count("partitions", len(m.Partitions)),
				count("lag", m.Lag), rate("receives", m.ArrivalRate), rate("processes", m.Rate).If(m.Busy || !m.Behind),
				boolean("at capacity", m.Busy),
			)
		}
	}
	return t
}
