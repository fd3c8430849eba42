package main_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/grouptest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic/traces"
)

// This file starts the groups that plan recommends, and calculates their loads from the assignments that they get. Like
// the checker of the back-test, it shares no code with the planner. bench/results/planner.md has the figures.

// A realTrace is a shipped data set. If it has a window, a consumer's load is that of its busiest period of this length.
type realTrace struct {
	name, key string
	window    time.Duration
}

var (
	airportKeys = realTrace{"airports", "key", 0}
	packageKeys = realTrace{"npm", "key", 0}
	routeKeys   = realTrace{"flights", "key", 0} // A route has so few flights in a window that its share there is chance.
	originKeys  = realTrace{"flights", "tenant", 3 * time.Hour}
	editorKeys  = realTrace{"wikipedia", "key", time.Hour}
)

// A groupCase is a question for plan. Each consumer can process groupCapacity.
type groupCase struct {
	trace                       realTrace
	partitions, consumers, rate int // today
	flags                       string
}

const groupCapacity = 1000 // records/s

func TestPlansHoldForFranzGroups(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	testmode.Sequential(t) // The clients are not our code, and a slow start would stagger them all.
	const eager = "--assignor sticky"
	var all groupScore
	byStart := map[string]*groupScore{}
	for _, c := range []groupCase{
		// A planner that judges only one assignment gives these two 9 and 12 consumers, which real groups overload.
		{airportKeys, 48, 2, 4000, ""},
		{airportKeys, 32, 2, 5000, "--assignor cooperative-sticky"},

		{airportKeys, 24, 3, 3000, ""},
		{airportKeys, 64, 4, 6000, eager},
		{airportKeys, 12, 2, 3000, "--to 36"},
		{airportKeys, 96, 6, 7000, ""},
		{packageKeys, 24, 2, 4000, ""},
		{packageKeys, 48, 4, 8000, eager},
		{packageKeys, 60, 6, 10000, ""},
		{packageKeys, 16, 4, 6000, "--to 40"},
		{packageKeys, 30, 3, 7000, ""},
		{routeKeys, 48, 2, 4000, ""},
		{routeKeys, 24, 3, 5000, eager},
		{routeKeys, 64, 5, 9000, ""},
		{routeKeys, 12, 4, 6000, "--to 36"},
		{originKeys, 36, 2, 3500, ""},
		{editorKeys, 48, 2, 2000, ""},
		{editorKeys, 24, 2, 1600, eager},
		{editorKeys, 32, 2, 1800, ""},
		{editorKeys, 18, 1, 1400, ""},
	} {
		p := c.plan(t, "--client", "franz-go")
		var ofPlan groupScore
		for _, today := range []grouptest.Size{{}, {Partitions: c.partitions, Members: c.consumers}} {
			// A rebalance takes up to a heartbeat of 100 ms, so the staggered members join alone or in small batches.
			for _, gap := range []time.Duration{0, 150 * time.Millisecond} {
				start := fmt.Sprintf("grown %t, staggered %t", today.Members > 0, gap > 0)
				if byStart[start] == nil {
					byStart[start] = new(groupScore)
				}
				for _, owners := range grouptest.Owners(t, 10, grouptest.Start{Today: today, Planned: p.size, Gap: gap, Eager: c.flags == eager}) {
					p.count(owners, &all, &ofPlan, byStart[start])
				}
			}
		}
		t.Logf("%v: %v", p, ofPlan)
	}
	for start, s := range byStart {
		t.Logf("%s: %v", start, s)
	}
	all.check(t)
}

// A plannedGroup is the recommendation for a case, with the traffic that its group has to process.
type plannedGroup struct {
	command   string
	size      grouptest.Size
	low, high float64 // the printed range, in whole percents

	records []partitionedRecord
	window  time.Duration
	scale   float64 // converts the records of a window to a utilisation
}

// A partitionedRecord stands for count records.
type partitionedRecord struct {
	time             time.Time
	partition, count int
}

func (p plannedGroup) String() string {
	return fmt.Sprintf("%s: %d consumers on %d partitions, at %g%% to %g%%", p.command, p.size.Members, p.size.Partitions, p.low, p.high)
}

func (c groupCase) plan(t *testing.T, flags ...string) plannedGroup {
	t.Helper()
	args := strings.Fields(fmt.Sprintf("plan example:%s --key %s -p %d --consumers %d --rate %d/s --consumer-rate %d/s %s",
		c.trace.name, c.trace.key, c.partitions, c.consumers, c.rate, groupCapacity, c.flags))
	if c.trace.window > 0 {
		args = append(args, "--peak-window", c.trace.window.String())
	} else if c.trace == routeKeys {
		args = append(args, "--columns", "time=-")
	}
	args = append(args, flags...)
	command := strings.Join(args, " ")
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "keyspread", append(args, "--format", "json")...)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	assert.NilError(t, err, "%s: %s", command, &stderr)
	var advice struct {
		Plans []struct {
			Choice                string
			Partitions, Consumers int
			UtilisationRange      []float64
		}
	}
	assert.NilError(t, json.Unmarshal(output, &advice))
	best := advice.Plans[0]
	assert.Assert(t, best.Choice == "consumers" || best.Choice == "partitions", "%s must hash all keys: %+v", command, best)
	assert.Assert(t, best.Consumers < best.Partitions && best.UtilisationRange != nil, "%s must share partitions: %+v", command, best)

	p := plannedGroup{
		command: command, size: grouptest.Size{Partitions: best.Partitions, Members: best.Consumers},
		low: wholePercent(best.UtilisationRange[0]), high: wholePercent(best.UtilisationRange[1]),
		records: c.trace.read(t, best.Partitions), window: c.trace.window,
	}
	topicPeak := p.busiest(make([]int, best.Partitions)) // One consumer that has all partitions gets the whole rate.
	p.scale = float64(c.rate) / groupCapacity / float64(topicPeak)
	return p
}

func wholePercent(share float64) float64 { return math.Round(100 * share) }

// read returns the records in the order of their times. Java and franz-go hash a key to the same partition.
func (r realTrace) read(t *testing.T, partitions int) (records []partitionedRecord) {
	t.Helper()
	compressed, _, _ := traces.Lookup(r.name)
	text, err := zstd.NewReader(bytes.NewReader(compressed))
	assert.NilError(t, err)
	defer text.Close()
	rows, err := csv.NewReader(text).ReadAll()
	assert.NilError(t, err)
	key, count, when := slices.Index(rows[0], r.key), slices.Index(rows[0], "count"), slices.Index(rows[0], "time")
	for _, row := range rows[1:] {
		record := partitionedRecord{partition: hashed(row[key], partitions), count: 1}
		if count >= 0 {
			record.count, err = strconv.Atoi(row[count])
			assert.NilError(t, err)
		}
		if r.window > 0 {
			record.time, err = parseTraceTime(row[when])
			assert.NilError(t, err)
		}
		records = append(records, record)
	}
	slices.SortStableFunc(records, func(a, b partitionedRecord) int { return a.time.Compare(b.time) })
	return records
}

func parseTraceTime(text string) (time.Time, error) {
	if milliseconds, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.UnixMilli(milliseconds), nil
	}
	return time.Parse(time.RFC3339, text)
}

// busiest returns the most records that any consumer gets in any window.
func (p plannedGroup) busiest(owners []int) (highest int) {
	sums, oldest := make([]int, p.size.Members), 0
	for _, r := range p.records {
		for ; p.window > 0 && r.time.Sub(p.records[oldest].time) >= p.window; oldest++ {
			sums[owners[p.records[oldest].partition]] -= p.records[oldest].count
		}
		sums[owners[r.partition]] += r.count
		highest = max(highest, sums[owners[r.partition]])
	}
	return highest
}

// count adds a real group to some scores.
func (p plannedGroup) count(owners []int, scores ...*groupScore) {
	utilisation := p.scale * float64(p.busiest(owners))
	for _, s := range scores {
		s.groups++
		s.highest = max(s.highest, utilisation)
		if utilisation > 1 {
			s.overloaded++
		}
		switch percent := wholePercent(utilisation); {
		case percent < p.low:
			s.below++
		case percent > p.high:
			s.above++
		default:
			s.within++
		}
	}
}

// A groupScore counts real groups by the utilisation of their busiest consumer.
type groupScore struct {
	groups, overloaded   int
	below, within, above int // against the printed range
	highest              float64
}

func (s groupScore) String() string {
	return fmt.Sprintf("of %d groups, %d are overloaded and %d within the range, with %d below and %d above; the highest is at %g%%",
		s.groups, s.overloaded, s.within, s.below, s.above, wholePercent(s.highest))
}

// check allows a little more than a plan does, which is 2% overloaded and 80% within its range, because the groups are a
// random sample.
func (s groupScore) check(t *testing.T) {
	t.Helper()
	t.Logf("all: %v", s)
	assert.Check(t, 100*s.overloaded <= 3*s.groups, "over 3%% are overloaded: %v", s)
	assert.Check(t, 100*s.within >= 70*s.groups, "under 70%% are within the printed range: %v", s)
}
