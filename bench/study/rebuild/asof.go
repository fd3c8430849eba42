package rebuild

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// An AsOf counts a changefeed's results for point-in-time queries, one per row. An event log can
// answer all of them.
type AsOf struct {
	DaysAgo     float64 `json:"daysAgo"`
	Answered    int     `json:"answered"`
	Unavailable int     `json:"unavailable"`
	Wrong       int     `json:"wrong"` // answers that differ from the event log
}

// asOf queries the changefeed at one time inside its retention and, if possible, one outside.
func (s *Scenario) asOf(keys *partition.KeyTable) ([]AsOf, error) {
	keys, err := sampleEntities(keys, maxReplayed)
	if err != nil {
		return nil, err
	}
	events, _ := keys.Total()
	log, err := newLog(keys, s.History.Intents, s.History.Versions, int(events), uint64(s.RandomSeed))
	if err != nil {
		return nil, err
	}
	number := func(ago Days) int { return len(log.Events) - int(float64(events)*float64(ago/s.lookback())) }
	retention := min(s.Changefeed.Retention, s.lookback())
	feed := log.changefeed(number(retention), s.Changefeed.Compacted, s.Changefeed.Snapshot)
	times := []Days{retention / 2}
	if retention < s.lookback() {
		times = append(times, (retention+s.lookback())/2)
	}
	var list []AsOf
	for _, ago := range times {
		if ago > 2 {
			ago = Days(math.Round(float64(ago)))
		}
		a := AsOf{DaysAgo: float64(ago)}
		for entity, row := range log.asOf(number(ago)) {
			if !row.Exists {
				continue
			}
			switch answer, err := feed.asOf(entity, number(ago)); {
			case err != nil:
				a.Unavailable++
			case answer != row:
				a.Wrong++
			default:
				a.Answered++
			}
		}
		list = append(list, a)
	}
	return list, nil
}

// sampleEntities selects entities with roughly the given number of events in total. It keeps each
// entity's event count, which determines its coverage, but caps it at 5% of the sample.
func sampleEntities(keys *partition.KeyTable, events int64) (*partition.KeyTable, error) {
	if total, _ := keys.Total(); total <= events {
		return keys, nil
	}
	most, total := events/20, int64(0)
	for i := range keys.Len() {
		total += min(keys.Records(i), most)
	}
	sample := new(partition.KeyTable)
	for i := 0; i < keys.Len(); i += int(total/events) + 1 {
		if _, err := sample.Add(keys.Key(i), min(keys.Records(i), most), 0, 0); err != nil {
			return nil, err
		}
	}
	return sample, nil
}
