package views

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// This file words what depends on the client library. The facts are in the table of partition.Libraries.

// describedLibrary returns the named library. One that is not in the table gets descriptions in place of settings.
func describedLibrary(name string) *partition.Library {
	l, err := partition.LookupLibrary(name)
	if err != nil { // A file from a later version can name more libraries.
		l = &partition.Library{Title: name}
	}
	if l.Known() {
		return l
	}
	return &partition.Library{
		Title:         cmp.Or(l.Title, "your library"),
		Member:        "a member of the group with a thread or process of its own",
		Earliest:      "a start at the earliest offset",
		Latest:        "a start at the latest offset",
		FastDiscovery: "a metadata refresh every 5 seconds",
		Poll:          partition.Polling{SetRecords: "a poll size of %d", SetDeadline: "a limit of %d ms between polls"},
	}
}

// settings returns the library whose settings the steps give to the consumers.
func (c change) settings() *partition.Library { return describedLibrary(c.consumer.Name) }

// withSettings adds settings to a step. Descriptions go into its text, because nobody can paste them.
func (c change) withSettings(s reports.Step, settings ...string) reports.Step {
	switch {
	case c.Spring && c.to.Threads <= 1: // Spring Boot ignores a bare property. With threads, SmallRye gets the settings.
		for _, setting := range settings {
			s.Properties = append(s.Properties, "spring.kafka.consumer.properties."+setting)
		}
	case c.consumer.Known():
		s.Properties = append(s.Properties, settings...)
	default:
		s.Text += fmt.Sprintf(" Look up how %s sets %s.", c.settings().Title, strings.Join(settings, ", and "))
	}
	return s
}

// pollSettings returns the settings that give a library's consumer, or its share consumer, the limits of a plan.
func pollSettings(l *partition.Library, shared bool, p *plan.Poll) (settings []string) {
	polling := l.Poll
	if shared && l.Share != nil {
		polling = l.Share.Poll
	}
	if p != nil && p.Records > 0 {
		settings = append(settings, fmt.Sprintf(polling.SetRecords, p.Records))
	}
	if p != nil && p.IntervalMS > 0 {
		settings = append(settings, fmt.Sprintf(polling.SetDeadline, p.IntervalMS))
	}
	return settings
}

// pollRemedy lists the settings of a [finding.PollTooSlow].
func pollRemedy(f finding.Finding) string {
	poll := &plan.Poll{Records: f.Count, IntervalMS: f.Duration.Milliseconds()}
	return strings.Join(pollSettings(describedLibrary(f.Subject), f.Other == string(plan.ShareGroup), poll), " and ")
}

// inWords spells out a whole number of minutes or seconds.
func inWords(d time.Duration) string {
	if d%time.Minute == 0 {
		return units.Plural(int(d.Minutes()), "minute")
	}
	return units.Plural(int(d.Seconds()), "second")
}

// untilRefresh says how long the producers can go on using the old partition count.
func (c change) untilRefresh() string {
	if l := c.client.Library(); l.Known() {
		return "for up to " + inWords(l.MetadataAge)
	}
	return "until they refresh their metadata"
}

// cannotRun says whose library rules out a remedy, and which libraries would allow it.
func (v planView) cannotRun(choice plan.Choice) string {
	if choice == plan.NoKey { // This depends on the partitioner, and not on its library.
		return fmt.Sprintf("The remedy no-key needs a partitioner that spreads null keys, and %s does not.",
			v.Hashing.Client.Name)
	}
	side, name, flag := "producers", v.Hashing.Client.Name, "--client"
	if choice == plan.ShareGroup {
		side, name, flag = "consumers", v.Demand.ConsumerClient, "--consumer-client"
	}
	var able []string
	for _, l := range partition.Libraries() {
		// The name of Streams is an alias here, and would only repeat Java.
		if client, _ := partition.Lookup(l.Name); client.Name == l.Name && choice.RunsOn(client, l) {
			able = append(able, flag+" "+l.Name)
		}
	}
	return fmt.Sprintf("The %s use %s, which cannot run the remedy %s. If they use another library, or can switch, "+
		"plan with %s.", side, name, choice, strings.Join(able, " or "))
}
