package views

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// settings returns the library whose settings the steps give to the consumers.
func (c change) settings() *partition.Library { return words.Library(c.consumer.Name) }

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

// untilRefresh says how long the producers can go on using the old partition count.
func (c change) untilRefresh() string {
	if l := c.client.Library(); l.Known() {
		return "for up to " + words.InWords(l.MetadataAge)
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
