package bench

import (
	"slices"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// trafficFacts describes the traffic in a result. None of that depends on the strategy.
type trafficFacts struct {
	experiment *Experiment
	stream     *sharedStream
}

// fill sets the fields of r from LargestKeys to Speeds, which only charts use.
func (f trafficFacts) fill(r *Result) {
	e, load := f.experiment, f.stream.load(f.experiment, nil)
	for _, k := range load.LargestKeys(largestListed) {
		r.LargestKeys = append(r.LargestKeys, f.keyPeak(load, k.Key, k.Peak))
	}
	r.LargestTenants = f.largestTenants(load)
	r.HotKeyCount = len(f.stream.hotKeys(e))
	r.DistinctKeys = f.distinctKeys()
	r.GeneratedKeys = f.stream.isGenerated != nil
	r.PeakRate = units.Rate{PerSecond: f.peakRate(load), Bytes: e.Group.Service.PerByte}
	r.ThreadRate = units.Rate{PerSecond: asStated(e.threadRate()), Bytes: e.Group.Service.PerByte}
	if e.Group.Service.PerByte {
		r.RecordBytes = e.Traffic.MeanSize()
	}
	if e.Traffic.Replays() {
		r.ReplaySpeed = e.Traffic.Speed
	}
	r.Stops, r.Speeds = e.Group.Stops, e.Group.Speeds
}

// largestKey returns [Result.LargestKey].
func (f trafficFacts) largestKey(load *keyload.Traffic) *KeyPeak {
	key, peak := load.Largest()
	if peak == 0 {
		return nil
	}
	return new(f.keyPeak(load, key, peak))
}

func (f trafficFacts) keyPeak(load *keyload.Traffic, key int, peak float64) KeyPeak {
	if key == load.Null {
		return f.peakOf(partition.Name{}, load, peak)
	}
	return f.peakOf(f.stream.keyName(streamKey(load, key)), load, peak)
}

// peakOf describes the peak rate of a key or a tenant.
func (f trafficFacts) peakOf(name partition.Name, load *keyload.Traffic, peak float64) KeyPeak {
	return KeyPeak{Key: name, Share: min(1, peak/load.PeakRate()), Utilisation: peak / f.experiment.threadRate()}
}

// largestListed is the highest number of entries in Result.LargestKeys and Result.LargestTenants. It affects no metric.
const largestListed = 10

// largestTenants returns the tenants with the highest peak rates, for [Result.LargestTenants]. It returns nil if fewer than
// two tenants have records.
func (f trafficFacts) largestTenants(load *keyload.Traffic) (list []KeyPeak) {
	if f.stream.tenants == nil {
		return nil
	}
	tenants := f.stream.tenantsOf(f.experiment)
	peaks := tenants.Peaks()
	for _, i := range traffic.Largest(largestListed, len(peaks), func(i int) float64 { return peaks[i] }) {
		if peaks[i] > 0 {
			name := f.stream.tenantName(slices.Index(f.stream.tenants.Names, tenants.Names[i]))
			list = append(list, f.peakOf(name, load, peaks[i]))
		}
	}
	if len(list) < 2 {
		return nil
	}
	return list
}

// distinctKeys returns the number of keys in the traffic, for [Result.DistinctKeys]. That can exceed the length of the key
// table, because one entry of a recorded table can represent several small keys.
func (f trafficFacts) distinctKeys() int {
	e, keys := f.experiment, f.stream.keys.Len()
	if e.Traffic.Keys == nil || e.Traffic.KeyedBy() != traffic.ByUser {
		return keys
	}
	table := e.Traffic.Keys
	if e.ofPeak > 0 { // The run has one window, and only the whole recording knows how many keys an entry represents.
		table = e.recording().Table
	}
	return keys + table.Distinct() - table.Len()
}

// peakRate returns the rate of the topic in its busiest window. If the run simulates a quieter window of a recording, because
// the strategy does worst there, it scales that window's rate back up to the peak.
func (f trafficFacts) peakRate(load *keyload.Traffic) float64 {
	if e := f.experiment; e.ofPeak > 0 && load != e.recording() {
		return asStated(load.PeakRate() / e.ofPeak)
	}
	return asStated(load.PeakRate())
}

// asStated rounds a rate so that a chart shows the number that the user has stated. The rate may have been converted with the
// speed of a replay or the size of a record. Those factors have six significant digits, so 6,000 records/s can come back as
// 5,999.98. asStated rounds to five digits if the difference is within that error, and otherwise to six.
func asStated(rate float64) float64 {
	const digits, tolerance = 6, 6e-6
	if rounder := units.Round(rate, digits-1); scalar.EqualWithinRel(rate, rounder, tolerance) {
		return rounder
	}
	return units.Round(rate, digits)
}

// fillDoubts says how a recording was read, and whether the hot keys change.
func (f trafficFacts) fillDoubts(r *Result) {
	e, load := f.experiment, f.experiment.recording()
	if s := f.stream.generated; e.Traffic.Keys == nil && len(s.rates.Windows) > 0 { // The traffic has hot keys or trends.
		r.Findings = append(r.Findings, s.load(e, nil).HotKeysChangeAs(e.threadRate(), s.keyName)...)
	}
	if load == nil || load.Origin != nil || e.Traffic.Replays() && e.recorded() == nil { // Such a replay has other records.
		return
	}
	r.Findings = finding.Merge(r.Findings, once(f.stream, [2]any{"doubts", e.loadKey()}, func() []finding.Finding {
		return slices.Concat(load.Counted.Findings, load.SuspectKey(), load.Doubts(), load.HotKeysChange(e.threadRate()))
	}))
	if load.Timed() {
		r.WindowSeconds = seconds(load.Width)
	}
	r.OwnWindow = e.ofPeak > 0 && load.Bursty
}
