package wording

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file words what depends on the client library. The facts are in the table of clientlib.All.

// Library returns the named library. One that is not in the table gets descriptions in place of settings.
func Library(name string) *clientlib.Library {
	l, err := clientlib.Lookup(name)
	if err != nil { // A file from a later version can name more libraries.
		l = &clientlib.Library{Title: name}
	}
	if l.Known() {
		return l
	}
	return &clientlib.Library{
		Title:         cmp.Or(l.Title, "your library"),
		Member:        "a member of the group with a thread or process of its own",
		Earliest:      "a start at the earliest offset",
		Latest:        "a start at the latest offset",
		FastDiscovery: "a metadata refresh every 5 seconds",
		Poll:          clientlib.Polling{SetRecords: "a poll size of %d", SetDeadline: "a limit of %d ms between polls"},
	}
}

// PollSettings returns the settings that give a library's consumer, or its share consumer, the given limits for one poll.
// A limit of 0 keeps its default.
func PollSettings(l *clientlib.Library, shared bool, records, intervalMS int64) (settings []string) {
	polling := l.Poll
	if shared && l.Share != nil {
		polling = l.Share.Poll
	}
	if records > 0 {
		settings = append(settings, fmt.Sprintf(polling.SetRecords, records))
	}
	if shared && l.Share != nil {
		settings = append(settings, l.Share.Strict)
	}
	if intervalMS > 0 {
		settings = append(settings, fmt.Sprintf(polling.SetDeadline, intervalMS))
	}
	return settings
}

// PollRemedy lists the settings of a [finding.PollTooSlow].
func PollRemedy(f finding.Finding) string {
	settings := PollSettings(Library(f.Subject), f.Variant == finding.ShareConsumer, f.Count, f.Duration.Milliseconds())
	return strings.Join(settings, " and ")
}

// InWords spells out a whole number of minutes or seconds.
func InWords(d time.Duration) string {
	if d%time.Minute == 0 {
		return units.Plural(int(d.Minutes()), "minute")
	}
	return units.Plural(int(d.Seconds()), "second")
}
