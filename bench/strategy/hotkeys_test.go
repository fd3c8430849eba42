package strategy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

func TestSelectionOfHotKeys(t *testing.T) {
	// Half the mean of four partitions is 12.5/s. Key 3 adds 100/s for a while, and is then the largest.
	info := streamWith(t, 4, 13, 70, 12, 5)
	info.Rates.Windows = []hotkeys.Window{{Key: 3, From: 10e9, To: 20e9, Rate: 100}}
	for _, c := range []struct {
		h               HotSelection
		usually, listed []int32
		ever            int
	}{
		{HotSelection{}, []int32{0, 1}, []int32{1, 0}, 2},
		{HotSelection{Top: 1}, []int32{1}, []int32{1}, 2},
		{above(12.5), []int32{0, 1}, []int32{1, 0, 3}, 3},
		{HotSelection{Above: &Threshold{Share: 0.6}}, []int32{1}, []int32{1}, 1},
		{named(2, 0), []int32{0, 2}, []int32{0, 2}, 2},
	} {
		var ever int
		info.OnHotKeys = func(n int) { ever = n }
		source, _, err := c.h.source(info)
		assert.NilError(t, err)
		usually, _ := source.Hot(0)
		listed, err := c.h.list(info)
		assert.NilError(t, err)
		assert.DeepEqual(t, []any{slices.Sorted(slices.Values(usually)), indexesOf(info.Keys, listed), ever},
			[]any{c.usually, c.listed, c.ever}, rounding)
	}
	for _, s := range []Strategy{&Salted{HotSelection: named(9, 0)}, &Isolated{HotSelection: named(0, 9)}} {
		assert.ErrorIs(t, failure(s, info), unknownName(named(9).Keys[0]))
	}
	info.Topic.Encoding = partition.Hex
	assert.ErrorContains(t, failure(&Salted{HotSelection: named(0)}, info), "hot key 1 is not valid")
	assert.ErrorContains(t, failure(&Pinned{Table: tableOf(0, 1)}, info), "pinned key 1 is not valid")
}

// traceOf returns ten minutes of traffic. For each step of 25 ms, send returns the keys that have a record.
func traceOf(t *testing.T, send func(step int) []string) *traffic.Traffic {
	recorded, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for step := range 24_000 {
			for _, key := range send(step) {
				yield(traffic.Record{Key: []byte(key), Time: time.UnixMilli(int64(25 * step))})
			}
		}
	})
	assert.NilError(t, err)
	return recorded
}

// hotIn returns the schedule of the keys that are above a threshold.
func hotIn(t *testing.T, load *traffic.Traffic, threshold string) hotkeys.Source {
	stream, err := load.Open(1)
	assert.NilError(t, err)
	h := HotSelection{Above: new(Threshold)}
	assert.NilError(t, h.Above.UnmarshalText([]byte(threshold)))
	source, err := h.find(StreamInfo{Keys: stream.Keys(), Rates: stream.Rates()})
	assert.NilError(t, err)
	return source
}

func TestHotKeysPerWindow(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	// Ten keys send at random, each at the usual rate unless it is busy.
	tenKeys := func(usual, raised float64, busy func(key, second int) bool) *traffic.Traffic {
		return traceOf(t, func(step int) (keys []string) {
			for key := range 10 {
				rate := usual
				if busy(key, step/40) {
					rate = raised
				}
				for at := random.ExpFloat64(); at < rate/40; at += random.ExpFloat64() {
					keys = append(keys, strconv.Itoa(key))
				}
			}
			return keys
		})
	}
	synthetic := func(arrivals traffic.Arrivals) *traffic.Traffic { // 20/s per key
		return &traffic.Traffic{Duration: time.Minute, Rate: 200, Users: traffic.Population{Count: 10}, Arrivals: arrivals}
	}
	sessions := synthetic(nil)
	sessions.Key, sessions.Sessions.Records = traffic.BySession, 100_000
	sessions.Hot = []traffic.HotKey{{Key: "bot", Rate: 100, From: 10 * time.Second, To: 15 * time.Second}}
	// Users send 20/s, and a bot adds 40/s in the sixth and in the last minute.
	bot := traceOf(t, func(step int) (keys []string) {
		if step%2 == 0 {
			keys = append(keys, strconv.Itoa(step%2000))
		}
		if step/2400 == 5 || step/2400 == 9 {
			keys = append(keys, "bot")
		}
		return keys
	})
	for name, c := range map[string]struct {
		load *traffic.Traffic
		want map[string]int
	}{
		"bot":          {bot, map[string]int{"10/s": 1, "42/s": 0, "60%": 1}},
		"noise":        {tenKeys(8, 8, func(_, _ int) bool { return false }), map[string]int{"10/s": 0, "12%": 0}},
		"small rise":   {tenKeys(8, 13, func(key, s int) bool { return key == 0 && s/60 == 4 }), map[string]int{"10/s": 1}},
		"periodic":     {tenKeys(1, 40, func(key, s int) bool { return key == 0 && s%20 < 2 }), map[string]int{"10/s": 1}},
		"all keys":     {tenKeys(1, 30, func(_, s int) bool { return s/60 == 4 }), map[string]int{"10/s": 10, "15%": 0}},
		"poisson":      {synthetic(nil), map[string]int{"30/s": 0}},
		"bursts":       {synthetic(traffic.Bursts{On: 0.2, Period: 10 * time.Second}), map[string]int{"30/s": 10}},
		"short bursts": {synthetic(traffic.Bursts{On: 0.2, Period: 10 * time.Millisecond}), map[string]int{"30/s": 0}},
		"diurnal":      {synthetic(traffic.Diurnal{Amplitude: 0.8, Day: time.Minute}), map[string]int{"30/s": 10}},
		"sessions":     {sessions, map[string]int{"30/s": 1}},
	} {
		for threshold, want := range c.want {
			ever, _ := hotkeys.Ever(hotIn(t, c.load, threshold))
			assert.Check(t, len(ever) == want, "%s: %d keys above %s, want %d", name, len(ever), threshold, want)
		}
	}
	source := hotIn(t, bot, "10/s")
	for seconds, want := range map[int64]int{330: 1, 450: 0, 700: 1} { // A record can be delayed past the end.
		hot, _ := source.Hot(seconds * 1e9)
		assert.Equal(t, len(hot), want)
	}
}

func TestParametersOfOnlineDetection(t *testing.T) {
	// The total peaks at 200 + 30 + 70 per second.
	info := streamWith(t, 4, slices.Repeat([]float64{1}, 200)...)
	info.Rates.Windows = []hotkeys.Window{{From: 0, To: 5e9, Rate: 30}, {From: 4e9, To: 6e9, Rate: 70}, {From: 6e9, To: 9e9, Rate: 80}}
	for _, c := range []struct {
		h         HotSelection
		producers int
		want      hotkeys.Threshold
	}{
		{HotSelection{}, 0, hotkeys.Threshold{Share: 0.125, Window: 10e9, Counters: 80}},
		{above(60), 0, hotkeys.Threshold{Rate: 60, Window: 10e9, Counters: 50}},
		{above(6000), 3, hotkeys.Threshold{Rate: 2000, Window: 10e9, Counters: 1}},
		// A producer needs 10 records in half a window.
		{HotSelection{Above: &Threshold{Rate: 6}, Window: new(units.Duration(4e9))}, 3, hotkeys.Threshold{Rate: 5, Window: 4e9, Counters: 200}},
	} {
		info.Producers = c.producers
		got, err := c.h.detect(info)
		assert.NilError(t, err)
		assert.DeepEqual(t, got.(hotkeys.Threshold), c.want, rounding)
	}
	for s, counters := range map[Strategy]int{&Salted{HotSelection: HotSelection{Detect: "online"}}: 80, &WChoices{}: 200} {
		info.Producers = 1 << 24 / counters
		assert.NilError(t, failure(s, info))
		info.Producers++
		assert.ErrorContains(t, failure(s, info), fmt.Sprint(counters, " counters each exceed"))
	}
}

func TestDetectionIsReported(t *testing.T) {
	info, s := streamWith(t, 4, 70, 25, 5), &Salted{HotSelection: HotSelection{Detect: "online"}}
	var counts []int
	var findings []finding.Finding
	info.OnHotKeys = func(n int) { counts = append(counts, n) }
	info.OnFinding = func(f finding.Finding) { findings = append(findings, f) }
	assert.DeepEqual(t, reached(t, s, info)[2], []int32{2})
	assert.DeepEqual(t, counts, []int{0, 1, 2})
	for _, info.Producers = range []int{12, 20} { // They can detect 24/s and 40/s. The threshold is 12.5/s.
		builderOf(t, s, info)
	}
	assert.DeepEqual(t, findings,
		[]finding.Finding{{Code: finding.HotKeysUndetected, Count: 1, Value: 40, Duration: 32 * time.Second}}, rounding)
}

func TestTextOfAThreshold(t *testing.T) {
	var got Threshold
	for text, want := range map[string]Threshold{"7%": {Share: 0.07}, "500/s": {Rate: 500}, "0.5/s": {Rate: 0.5}} {
		assert.NilError(t, got.UnmarshalText([]byte(text)))
		assert.DeepEqual(t, got, want, rounding)
		written, err := got.MarshalText()
		assert.Check(t, err == nil && string(written) == text, string(written))
	}
	for text, valid := range map[string]bool{"1": true, "0.01": false, "many/s": false} {
		assert.Equal(t, got.UnmarshalText([]byte(text)) == nil, valid)
	}
}
