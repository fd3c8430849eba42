package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// The two tables in the guide must say what clientlib.All says.
func TestGuideHasTheLibraries(t *testing.T) {
	guide := readText(t, "guides/reference/clients.md")
	either := func(condition bool, yes, no string) string { return map[bool]string{true: yes, false: no}[condition] }
	span := func(d time.Duration, zero string) string { return either(d > 0, units.Duration(d).String(), zero) }
	for _, l := range clientlib.All() {
		limit := fmt.Sprint(l.Poll.Records, " in ", units.Duration(l.Poll.Deadline))
		poll := either(l.Poll.Deadline > 0, limit, "no deadline")
		for _, row := range [][]string{
			{"`" + l.Name + "` " + l.Version, poll, span(l.RebalanceWait, "no"), either(l.StartsAtLatest, "latest", "earliest"),
				span(l.Discovery, "at a rebalance"), span(l.MetadataAge, ""), l.Assignor},
			{"`" + l.Name + "`", either(l.Overflow, "yes", "no"),
				either(l.Share != nil, "yes", "no"), either(l.Threads != clientlib.StreamThreads, "yes", "no")},
		} {
			line := "| " + strings.Join(row, " | ") + " |\n"
			assert.Check(t, strings.Contains(guide, line), "the guide lacks the row %s", line)
		}
	}
}
