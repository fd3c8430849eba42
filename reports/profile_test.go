package reports_test

import (
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/reports"
)

// TestProfile asserts what a page shows of a profile with doubts and of many
// partitions: the heaviest of these, and what is not known.
func TestProfile(t *testing.T) {
	counter := profile.NewCounter()
	for _, key := range []string{"a|b", "\x1b[31mred", ""} {
		if err := counter.Add([]byte(key), int64(100*len(key)), 0, ""); err != nil {
			t.Fatal(err)
		}
	}
	p := &profile.Profile{
		Keys: counter.Table(), Errors: []int64{5, 0, 0},
		Sources:  []profile.Source{{Name: "a.csv", Records: 1000}, {Name: "b.csv", Records: 100}},
		Timeline: &profile.Timeline{Width: 60, First: 29935500, Records: []int64{10, 600}, Bytes: []int64{0, 0}},
	}
	for n := range 30 {
		p.Partitions = append(p.Partitions, profile.PartitionTotal{Partition: n, Records: int64(n)})
	}
	file, err := p.File(2)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := reports.Profile(&b, reports.Text, file); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"2 sources: 1,100 records in 3 keys\n",
		"\\x1b[31mred      800  72.7 %                 0\n",
		"a|b              300  27.3 %                 5\n",
		"1 other key        0   0.0 %                 0\n",
		"note: the heaviest of the other keys has 0 records\n",
		"note: counts are upper bounds: up to 5 records (0.5 %) are in doubt\n",
		"       29       29  6.7 %\n",
		"        6        6  1.4 %\n",
		"note: the heaviest 24 of 30 partitions\n",
		"note: of 665 records the partition is not known\n",
		"2026-12-01T13:00:00Z  2026-12-01T13:02:00Z      610       5.08  all\n",
		"2026-12-01T13:01:00Z  2026-12-01T13:02:00Z      600         10  peak of 2 buckets\n",
		"note: buckets of 1 minute; times in UTC\n",
		"note: of 490 records the time is not known\n",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is not in\n%s", want, b.String())
		}
	}
	if strings.Contains(b.String(), "\x1b") || strings.Contains(b.String(), "        5        5") {
		t.Errorf("too much is shown:\n%s", b.String())
	}
	if err := reports.Profile(&b, reports.Bench, file); err == nil {
		t.Error("a profile has no benchmark lines")
	}
}

// TestProfileRates asserts that as many records as there can be, in one second, are
// not fewer than none.
func TestProfileRates(t *testing.T) {
	counter := profile.NewCounter()
	if err := counter.Add([]byte("a"), math.MaxInt64, 0, ""); err != nil {
		t.Fatal(err)
	}
	p := &profile.Profile{Keys: counter.Table(), Timeline: &profile.Timeline{Width: 1, First: 1796130000, Records: []int64{math.MaxInt64}, Bytes: []int64{0}}}
	file, err := p.File(1)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := reports.Profile(&b, reports.CSV, file); err != nil {
		t.Fatal(err)
	}
	if err := reports.Profile(&b, reports.Text, file); err != nil {
		t.Fatal(err)
	}
	if want := "9,223,372,036,854,775,807  9,223,372,036,854,775,807  all"; !strings.Contains(b.String(), want) || strings.Contains(b.String(), "-9") {
		t.Errorf("%q is not in\n%s", want, b.String())
	}
}
