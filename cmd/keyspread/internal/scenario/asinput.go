package scenario

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// HasWorkload reports whether a text is YAML with the one section that only a scenario has. It may still be invalid.
func HasWorkload(text []byte, name string) bool {
	documents, err := config.ParseDocuments(bytes.NewReader(text), name)
	return err == nil && len(documents) > 0 && documents[0].At("workload") != nil
}

// Expected returns the workload as [traffic.Traffic.Expected] does, with encoded keys. The topic has the client and the
// key encoding, but no partition count.
func (s *Scenario) Expected(peak time.Duration, detail traffic.Detail) (*traffic.Traffic, partition.Topic, error) {
	source := *s.traffic
	source.Findings = source.FindingsOn(s.topic) // The result may lose the partitions from which these follow.
	t, err := source.Expected(uint64(s.Seed), peak, detail)
	if err == nil && source.Keys == nil && s.topic.Encoding != partition.Raw {
		t.Keys, err = t.Keys.Encode(s.topic.Encoding)
	}
	if err != nil {
		return nil, s.topic, fmt.Errorf("scenario %s: %w", s.Name, explain(finding.Within("Traffic", err)))
	}
	return t, s.topic, nil
}

// AssumedOthers returns the sizes of the keys and the tenants after the largest, unless the workload states their shape.
func (s *Scenario) AssumedOthers() []finding.Assumption {
	if s.Workload.Others != "" {
		return nil
	}
	return traffic.AssumedOthers(s.traffic.Users, s.traffic.Tenants)
}

// Premise returns what the workload is taken to be.
func (s *Scenario) Premise() words.Premise { return PremiseOf(s.traffic, s.keyedBy) }

// PremiseOf returns what traffic is taken to be by a command that uses its times. For recorded traffic, keyedBy is
// [formats.Input.KeyedBy].
func PremiseOf(t *traffic.Traffic, keyedBy string) words.Premise {
	p := words.Premise{Key: keyedBy, Load: words.Averaged, Durations: finding.Has(t.Findings, finding.CountedDurations)}
	if keyedBy == "column key" { // That is how a profile saves it, but in a sentence it reads like a typo.
		p.Key = `the column "key"`
	}
	hasOtherFields := t.Keys == nil && (t.HasTenants() || t.Groups.Count > 0)
	if hasOtherFields || t.KeyedBy() != traffic.ByUser {
		p.Key = t.KeyedBy()
	}
	if changesWithTime(t) {
		p.Load = words.BusiestWindow
	}
	return p
}

func changesWithTime(t *traffic.Traffic) bool {
	if t.Trace != nil { // One time for all rows, such as that of an export, gives no windows.
		return slices.ContainsFunc(t.Trace, func(r traffic.Row) bool { return r.Time != t.Trace[0].Time })
	}
	switch t.Arrivals.(type) {
	case traffic.Bursts, traffic.Diurnal:
		return true
	}
	key, err := keytemplate.Parse(t.KeyedBy())
	return t.Timeline != nil || len(t.Hot) > 0 || t.Trends != traffic.Trends{} || err == nil && key.Bucket() > 0
}

// Scale multiplies every rate of the workload by a factor.
func (w *Workload) Scale(factor float64) {
	const digits = 6 // People read the result.
	scale := func(rate *config.RecordRate) { *rate = config.RecordRate(units.Round(factor*float64(*rate), digits)) }
	scale(&w.Rate)
	if w.Replay != nil {
		w.Replay.Speed = units.Round(factor*cmp.Or(w.Replay.Speed, 1), digits)
	}
	for i := range w.Hot {
		scale(&w.Hot[i].Rate)
	}
	if w.Trends != nil {
		scale(&w.Trends.Rate)
	}
}

// UseKey replaces the key and the order of generated users, unless they are empty. Recorded keys get theirs as they are read.
func (s *Scenario) UseKey(key, order string) {
	w := &s.Workload
	if key != "" && !w.IsRecorded() {
		w.Key = key
		s.Attribute("workload.key", "--key")
	}
	if order != "" && !w.IsRecorded() {
		w.Order = order
		s.Attribute("workload.order", "--ordered-by")
	}
}
