package strategy

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A HotSelection says which keys [Salted] and [Isolated] treat as hot. Set at most one of Above, Top and Keys. It is an
// embedded field, so this salts the three largest keys:
//
//	&strategy.Salted{HotSelection: strategy.HotSelection{Top: 3}}
//
// The zero value selects the same keys for the whole run: the largest key, and every key whose peak rate exceeds half the mean
// load of a partition, up to [MaxListed] keys. Chosen salts and Isolated have other defaults, and select as many keys as they
// need to lower the utilisation.
type HotSelection struct {
	// Above treats a key as hot only while it exceeds this rate, or this share of all records.
	Above *Threshold `json:"above,omitempty" help:"Treat a key only while it is above this, such as 500/s or 1%. Default: treat the same largest keys for the whole simulation."`
	// Top treats this many of the largest keys as hot.
	Top int `json:"top,omitempty" jsonschema:"minimum=1,example=10" help:"Treat this many of the busiest keys as hot."`
	// Keys names the hot keys, as text before key encoding; see [partition.KeyName]. A generated key that is named here is not
	// renamed. A run fails if the traffic lacks one of these keys.
	Keys []partition.Name `json:"keys,omitempty" jsonschema:"minItems=1,example=user-8831" help:"Treat these keys as hot."`

	// Detect says how a producer learns the rates of the keys. With "known", the default, it is given the true rates in
	// advance, which shows the best that the strategy can do. With "online", each producer estimates them from its own
	// records. That excludes Top and Keys, and Above then defaults to half the mean load of a partition.
	Detect string `json:"detect,omitempty" enum:"known,online" help:"Rates are known in advance (default), or each producer estimates them online from its own records."`
	// Window is the period over which online detection counts records. The default is 10 s. Set it only if Detect is "online".
	Window *units.Duration `json:"window,omitempty" positive:"true" jsonschema:"example=10s" help:"Window for online detection. Default 10s."`
}

func (h HotSelection) online() bool { return h.Detect == "online" }

// FollowsRates implements [RateFollower]. It is true if Above or Top is set.
func (h HotSelection) FollowsRates() bool { return h.Above != nil || h.Top > 0 }

func (h HotSelection) isDefault() bool {
	return h.Above == nil && h.Top == 0 && h.Keys == nil && !h.online()
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (h HotSelection) Check() error {
	const fix = "use a Rate such as 500, or a Share such as 0.01"
	switch {
	case h.Above != nil && h.Top > 0:
		return finding.Exclusive("Above", "Top")
	case h.Keys != nil && h.Above != nil:
		return finding.Exclusive("Keys", "Above")
	case h.Keys != nil && h.Top > 0:
		return finding.Exclusive("Keys", "Top")
	case h.Window != nil && !h.online():
		return finding.Conflict("Window", "Detect", `set Detect to "online"`, "applies only to online detection")
	case h.online() && (h.Top > 0 || h.Keys != nil):
		return finding.Conflict("Detect", "Above", "replace Top or Keys with Above", "online detection needs a threshold")
	case h.Above != nil && h.Above.Share >= 1:
		return finding.Invalid("Above", fix, "no key can exceed %s", h.Above)
	case h.Above != nil && h.online() && *h.Above == Threshold{}:
		return finding.Invalid("Above", fix, "every key is above %s", h.Above)
	}
	return checkEnum("Detect", h.Detect, "known", "online")
}

// threshold returns the rate or share above which a key is hot. The default is half the mean
// partition load, because larger keys cause a noticeable imbalance on their own.
func (h HotSelection) threshold(s StreamInfo) Threshold {
	if h.Above != nil {
		return *h.Above
	}
	return Threshold{Share: sizing.HotLoad / float64(max(1, s.Topic.Partitions))}
}

// source returns either the schedule of known hot keys or an online detector.
func (h HotSelection) source(s StreamInfo) (hotkeys.Source, hotkeys.Online, error) {
	if err := h.Check(); err != nil {
		return nil, nil, err
	}
	if h.online() {
		online, err := h.detect(s)
		return nil, online, err
	}
	source, err := h.find(s)
	if err != nil {
		return nil, nil, err
	}
	ever, _ := hotkeys.Ever(source)
	s.reportHotKeys(len(ever))
	return source, nil, nil
}

// defaultWindow is ten seconds. A shorter window notices a hot key sooner, but a producer sees fewer of its records, so
// only higher rates can be told from chance; see detect.
const defaultWindow = units.Duration(10e9)

// detect configures online detection, in which each producer counts only its own records.
func (h HotSelection) detect(s StreamInfo) (hotkeys.Online, error) {
	producers := max(1, s.Producers)
	above := h.threshold(s)
	t := hotkeys.Threshold{Share: above.Share, Window: int64(defaultWindow)}
	if h.Window != nil {
		t.Window = int64(*h.Window)
	}
	// A window covers at least half its length. At a lower rate than this, its counts are mostly chance.
	detectable := hotkeys.MinRecords * float64(producers) / (time.Duration(t.Window).Seconds() / 2)
	upper := countersPerHotKey / t.Share
	if above.Share == 0 {
		// A producer sees only its part of a key's rate. A rate is the smallest share, and so needs the most counters,
		// when the total traffic peaks.
		t.Rate = max(above.Rate, detectable) / float64(producers)
		upper = countersPerHotKey * peakRate(s.Rates) / above.Rate
	}
	t.Counters = counters(upper, s.Keys)
	if err := checkCounters(t.Counters, producers); err != nil {
		return nil, finding.Conflict("Above", "Detect", "use a higher threshold", "at %s, %v", above, err)
	}
	if s.OnHotKeys != nil {
		s.OnHotKeys(0)
		detected := map[uint64]bool{}
		t.OnTransition = func(change hotkeys.Transition) {
			detected[change.Key] = true // A key can only become cold after it was hot.
			s.OnHotKeys(len(detected))
		}
	}
	if err := t.Check(); err != nil {
		return nil, err
	}
	return t, h.reportUndetected(s, time.Duration(t.Window), detectable)
}

// reportUndetected reports the hot keys that never reach the detectable rate, in records/s of all producers.
//
// Without the report, a window that is too short would look like traffic without hot keys.
func (h HotSelection) reportUndetected(s StreamInfo, window time.Duration, detectable float64) error {
	above := h.threshold(s)
	threshold := above.Rate
	for _, rate := range s.Rates.Mean() {
		threshold += above.Share * rate
	}
	if s.OnFinding == nil || threshold >= detectable {
		return nil
	}
	hot, err := h.find(s)
	if err != nil {
		return err
	}
	detected, err := HotSelection{Above: &Threshold{Rate: detectable}}.find(s)
	if err != nil {
		return err
	}
	hotKeys, _ := hotkeys.Ever(hot)
	detectedKeys, _ := hotkeys.Ever(detected)
	missed := slices.DeleteFunc(hotKeys, func(key int32) bool { return slices.Contains(detectedKeys, key) })
	if len(missed) > 0 {
		// The detectable rate is inversely proportional to the window. Rounding to six digits first keeps an error of
		// floating point from adding a whole second.
		needed := math.Ceil(units.Round(window.Seconds()*detectable/threshold, 6))
		s.OnFinding(finding.Finding{
			Code: finding.HotKeysUndetected, Count: int64(len(missed)), Value: detectable,
			Duration: time.Duration(needed) * time.Second,
		})
	}
	return nil
}

// peakRate returns the highest total rate during the run.
func peakRate(r *traffic.Rates) float64 {
	total := r.BasePeak()
	upper := total
	// The total rises only where a window starts, so those are the only times to check.
	for _, info := range r.Windows {
		now := total
		for _, w := range r.Windows {
			if w.From <= info.From && info.From < w.To {
				now += w.Rate
			}
		}
		upper = max(upper, now)
	}
	return upper
}

// find returns the hot keys according to the true rates. No real producer knows those, so this shows the best that a
// strategy can do, apart from the errors of detection.
func (h HotSelection) find(s StreamInfo) (hotkeys.Source, error) {
	known := func(overrides []hotkeys.Window) hotkeys.Rates {
		r := hotkeys.Rates{Base: s.Rates.Base, Windows: s.Rates.Windows, Unkeyed: s.Rates.Unkeyed}
		for _, w := range overrides {
			if w.To >= s.Rates.Duration { // Keep the last rate for records that are delayed past the end.
				w.To = hotkeys.Forever
			}
			r.Overrides = append(r.Overrides, w)
		}
		return r
	}
	if h.isDefault() {
		keys, err := h.list(s)
		return hotkeys.List(indexesOf(s.Keys, keys)...), err
	}
	if h.Top > 0 {
		return hotkeys.Top(known(s.Rates.ShareWindows(0)), h.Top)
	}
	if h.Keys == nil {
		above := h.threshold(s)
		if above.Share > 0 {
			return hotkeys.AboveShare(known(s.Rates.ShareWindows(above.Share)), above.Share)
		}
		return hotkeys.AboveRate(known(s.Rates.RateWindows(above.Rate)), above.Rate)
	}
	list, err := findKeys(s, h.Keys)
	if err != nil {
		return nil, err
	}
	if i := slices.Index(list, -1); i >= 0 {
		return nil, unknownName(h.Keys[i])
	}
	return hotkeys.List(list...), nil
}

// list returns the serialised keys that are ever hot, largest first.
func (h HotSelection) list(s StreamInfo) (keys [][]byte, err error) {
	peaks := s.Peaks()
	if h.isDefault() || h.Top > 0 {
		return largest(peaks, cmp.Or(h.Top, sizing.Hot(peaks, s.Topic.Partitions))), nil
	}
	source, err := h.find(s)
	if err != nil {
		return nil, err
	}
	ever, _ := hotkeys.Ever(source)
	for _, key := range ever {
		keys = append(keys, s.Keys.Key(int(key)))
	}
	rates := map[string]float64{}
	for _, k := range peaks.Keys {
		rates[string(k.Key)] = k.Rate
	}
	slices.SortStableFunc(keys, func(a, b []byte) int { return cmp.Compare(rates[string(b)], rates[string(a)]) })
	return keys, nil
}

// largest returns up to so many of the largest keys, serialised.
func largest(peaks *traffic.Peaks, count int) (keys [][]byte) {
	for _, k := range peaks.Keys[:min(len(peaks.Keys), count)] {
		keys = append(keys, k.Key)
	}
	return keys
}

func unknownName(name partition.Name) error {
	return finding.Finding{Code: finding.UnknownName, Severity: finding.Blocker, Name: name}
}

// findKeys returns the index in the stream's table of each named key, or -1 if it is absent.
func findKeys(s StreamInfo, names []partition.Name) (_ []int32, err error) {
	keys := make([][]byte, len(names))
	for i, name := range names {
		if keys[i], err = s.Topic.Encoding.AppendKey(nil, name.Reveal()); err != nil {
			return nil, fmt.Errorf("hot key %d is not valid in the key encoding %v", i+1, s.Topic.Encoding)
		}
	}
	indexes := indexesOf(s.Keys, keys)
	s.reportNamed(indexes)
	return indexes, nil
}

// indexesOf is like findKeys for serialised keys.
func indexesOf(table *keytable.Table, keys [][]byte) (list []int32) {
	// Indexing the few keys, and not the table, takes one pass and little memory for millions of keys.
	indexes := make(map[string]int32, len(keys))
	for _, key := range keys {
		indexes[string(key)] = -1
	}
	for i, missing := 0, len(indexes); i < table.Len() && missing > 0; i++ {
		if indexes[string(table.Key(i))] < 0 && i != table.NullIndex() {
			indexes[string(table.Key(i))] = int32(i)
			missing--
		}
	}
	for _, key := range keys {
		list = append(list, indexes[string(key)])
	}
	return list
}

// A Threshold is the level above which a key is hot. Set one of its fields: Threshold{Rate: 500} means 500 records/s, and
// Threshold{Share: 0.01} means 1% of all records.
type Threshold struct {
	Rate  float64 // in records/s, from all producers together
	Share float64 // a fraction of all records, below 1; if it is 0, Rate applies
}

// UnmarshalText implements encoding.TextUnmarshaler. It reads a rate such as "500/s", or a percentage such as "1%". A bare
// number below 1 is an error, because it could mean either.
func (t *Threshold) UnmarshalText(text []byte) (err error) {
	*t = Threshold{}
	if bytes.HasSuffix(text, []byte("%")) {
		t.Share, err = units.ParseShare(string(text))
	} else {
		t.Rate, err = units.ParseRecordRate(string(text))
	}
	// A bare 0.01 could mean 1% or 0.01/s.
	if err != nil || t.Rate < 1 && !bytes.ContainsAny(text, "/%") {
		return finding.Invalid("", "use a value such as 500/s or 1%", "%q is not a rate or percentage", text)
	}
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (t Threshold) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// String returns the text that [Threshold.UnmarshalText] reads.
func (t Threshold) String() string {
	if t.Share > 0 {
		// Rounding to 12 decimals prints 0.07 as 7%, and not as 7.000000000000001%.
		return strconv.FormatFloat(math.Round(t.Share*1e14)/1e12, 'f', -1, 64) + "%"
	}
	return units.Rate{PerSecond: t.Rate}.String()
}

// Pattern returns a regular expression for the text of a threshold, for use in a JSON schema.
func (Threshold) Pattern() string { return units.RecordRatePattern + "|" + units.SharePattern }

// MaxListed is the largest number of keys that a strategy salts, pins or isolates by default. It is 64, because people must
// review such a list, and a longer one goes out of date sooner.
const MaxListed = sizing.MaxListed
