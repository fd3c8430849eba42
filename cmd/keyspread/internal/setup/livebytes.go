package setup

import (
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
)

// liveBytes returns the size of one record of every key, which is what compaction keeps. It returns 0 if the number of
// keys or the size of their records is unknown.
func (s *Setup) liveBytes() float64 {
	in := s.Input.Input
	count, keys := float64(s.keyCount(in)), in.Traffic.Keys
	records, bytes := keys.Total()
	onlyTotals := records == int64(keys.Len()) && s.RecordSize.V > 0 // as in a list of key,bytes
	if count == 0 || bytes == 0 || onlyTotals {
		return count * s.RecordSize.V
	}
	// Each key counts once. The mean of all records would be mostly that of the hot keys.
	var sum float64
	for key := range keys.Len() {
		sum += float64(keys.Bytes(key)) / float64(max(1, keys.Records(key)))
	}
	return count * sum / float64(keys.Len())
}

// keyCount returns the number of keys in the whole topic, or 0 unless that number is stated or complete. The records of
// a period lack the keys that were idle then, which can be nearly all keys of a compacted topic.
func (s *Setup) keyCount(in *formats.Input) int {
	t := in.Traffic
	if t.Origin.HasGeneratedKeys() {
		return s.describedKeys(t.Origin.Traffic)
	}
	listsAll := s.Reader.Options().Files.Coverage == 1 && t.Timeline == nil && t.Trace == nil
	if t.Keys.Sampling() == nil && (listsAll || isWholeLog(in)) {
		return t.Keys.Len()
	}
	return 0
}

// describedKeys returns the number of keys that a description or a scenario states, or 0.
func (s *Setup) describedKeys(t traffic.Traffic) int {
	isDefault := s.Source.Kind == input.Description && !strings.Contains(s.Source.Path, "keys") && !strings.Contains(s.Source.Path, "users")
	hasKeyForEach := func(field string) bool { return traffic.Traffic{Key: t.Key, Order: field}.OrderedBy() == traffic.ByKey }
	switch {
	case hasKeyForEach(traffic.ByTenant):
		return t.Tenants.Count
	case hasKeyForEach(traffic.ByUser) && !isDefault:
		return t.Users.Count
	}
	return 0
}

// isWholeLog reports whether a scan has read all of a compacted topic. Retention removes idle keys from other topics.
func isWholeLog(in *formats.Input) bool {
	s := in.Scan
	if s == nil || s.Assignment == nil || !s.Assignment.Compacted {
		return false
	}
	allTimes := s.Since.IsZero() && s.Until.IsZero() && len(s.Periods) < 2
	return allTimes && s.SampleWeight == 0 && s.KeyField == "" && !finding.Has(in.Traffic.Findings, finding.PartialScan)
}
