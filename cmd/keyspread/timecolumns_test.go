package main

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// randomTrace returns ten minutes of time,key in CSV. Every other trace has a key that is hot for one minute.
func randomTrace(random *rand.Rand) string {
	const start, minute int64 = 1_772_359_200_000, 60_000
	keys := rand.NewZipf(random, 1.01, 5+50*random.Float64(), 50+random.Uint64N(2000))
	gap, hotMinute, hotShare := 20+random.Int64N(200), random.Int64N(20), random.Float64()/2
	var b strings.Builder
	b.WriteString("time,key\n")
	for at := int64(0); at < 10*minute; at += random.Int64N(gap) {
		key := fmt.Sprint("shop-", keys.Uint64())
		if at/minute == hotMinute && random.Float64() < hotShare {
			key = "hot"
		}
		fmt.Fprintf(&b, "%d,%s\n", start+at, key)
	}
	return b.String()
}

// DuckDB exports each trace with another name and type of its time, other columns in any order, and in each format.
func TestRenamedTimesKeepTheVerdict(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	answered, asked := 0, 0
	for range 100 {
		dir := t.TempDir()
		trace := filepath.Join(dir, "trace.csv")
		writeFile(t, trace, randomTrace(random))
		flags := fmt.Sprintf("-p %s --rate %d/s --consumer-rate 100/s", pick("6", "12", "24"), 200+random.IntN(600))
		want, wantExit := recommendationFor(t, trace, flags)
		for _, extension := range []string{"csv", "json", "parquet"} {
			value := pick("time", "time * 1000", "time / 1000", "epoch_ms(time)", "epoch_ms(time)::TIMESTAMPTZ",
				"strftime(epoch_ms(time), '%Y-%m-%d %H:%M:%S.%g +0000')")
			name := pick("created_at", "eventTime", "@timestamp", "x", "col_3", "ref_id")
			columns := []string{"key", fmt.Sprintf("%s AS %q", value, name), pick(
				"time % 97 AS amount", "1700000000 + row_number() OVER () AS order_id", "epoch_ms(time + 40) AS stored_at",
				"DATE '1960-01-01' + (hash(key) % 15000)::INT AS birth_date",
			)}
			random.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
			path := filepath.Join(dir, "export."+extension)
			sql := fmt.Sprintf("COPY (SELECT %s FROM '%s') TO '%s'", strings.Join(columns, ", "), trace, path)
			servertest.Run(t, servertest.DuckDB(t, sql))

			got, exit := recommendationFor(t, path, flags)
			if question := got.timeQuestion(); question != "" {
				asked++
				assert.Check(t, exit == 3 && strings.Contains(question, "time="+name), "%s: %s", sql, question)
				got, exit = recommendationFor(t, path, flags+" --columns time="+name)
			} else {
				answered++
			}
			assert.Check(t, exit == wantExit && got.Plans[0] == want.Plans[0], "%s\n%s: got %+v at %v, want %+v at %v",
				sql, flags, got.Plans[0], got.Today, want.Plans[0], want.Today)
		}
	}
	t.Logf("%d answers and %d questions", answered, asked)
	assert.Check(t, answered > 3*asked, "asking every time would also keep the verdict")
}

func (r recommendation) timeQuestion() string {
	for _, f := range r.Findings {
		if f.Code == finding.HiddenBursts && f.Severity == finding.Blocker {
			return f.Text
		}
	}
	return ""
}
