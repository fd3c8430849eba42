package dedupcmd

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

func requestSize(t *testing.T, o SizeRequest) (*SizeResult, error) {
	o.Source, _ = cmdtest.Reader(t, "")
	return o.Run(t.Context())
}

func TestSizeView(t *testing.T) {
	for name, o := range map[string]SizeRequest{
		"day":  {Parameters: SizeParameters{Rate: 500, TTL: 24 * hour, EntryBytes: 150}},
		"uuid": {Parameters: SizeParameters{Rate: 5000, TTL: 24 * hour}},
		"benchmark": {
			Parameters: SizeParameters{Rate: 2000, TTL: hour / 2, LongestRedelivery: hour, KeyBytes: 150, Partitions: 12},
			Benchmark:  "testdata/stores.txt",
		},
	} {
		result, err := requestSize(t, o)
		assert.NilError(t, err)
		d := SizeView(result)
		cmdtest.Golden(t, "size-"+name, cmdtest.Transcript(t, d)+cmdtest.Encode(t, document.CSV, d))
	}
}

func TestNoteOnTheTTL(t *testing.T) {
	for ttl, want := range map[Duration]string{
		0:          "A TTL of 11h covers delays of 10h with a margin of 1h.",
		10 * hour:  "A TTL of 10h covers delays of 10h with too little margin",
		110 * hour: "A TTL of 110h is 10 times the required 11h.",
	} {
		p := SizeParameters{Rate: 1, TTL: ttl, LongestRedelivery: 10 * hour, EntryBytes: 1}
		result, err := requestSize(t, SizeRequest{Parameters: p})
		assert.NilError(t, err)
		assert.Check(t, strings.HasPrefix(describeTTL(result), want), describeTTL(result))
	}
}

func TestOnlyGigabytesAreAlsoInGiB(t *testing.T) {
	for bytes, want := range map[int64]bool{1e9 - 1: false, 1e9: true, 1e12 - 1: true, 1e12: false} {
		result, err := requestSize(t, SizeRequest{Parameters: SizeParameters{Rate: 1, TTL: minute / 60, EntryBytes: bytes}})
		assert.NilError(t, err)
		assert.Equal(t, strings.Contains(SizeView(result).Summary[1], "GiB"), want, bytes)
	}
}

func TestSizeRequestErrors(t *testing.T) {
	_, err := requestSize(t, SizeRequest{Parameters: SizeParameters{Rate: 1, EntryBytes: 1}})
	cmdtest.Fails(t, err, exit.Usage, "--ttl or --redelivery")
	_, err = requestSize(t, SizeRequest{Parameters: SizeParameters{Rate: 1, TTL: hour, KeyBytes: 36, EntryBytes: 150}})
	cmdtest.Fails(t, err, exit.Usage, "--entry-size already includes the key")
	_, err = requestSize(t, SizeRequest{Parameters: SizeParameters{TTL: hour}, Benchmark: "testdata/short.txt"})
	cmdtest.Fails(t, err, exit.Failure, "short.txt")
}

func requestSimulation(t *testing.T, change func(*SimulateRequest)) (*SimulateResult, error) {
	o := NewSimulateRequest()
	o.Console = ui.NewConsole(io.Discard, "")
	o.Scenario.Messages = 600
	o.Scenario.Redelivered = 0.2
	change(o)
	return o.Run(t.Context())
}

func TestSimulateDefaults(t *testing.T) {
	s := NewSimulateRequest().Scenario
	assert.Equal(t, fmt.Sprint(s.Messages, s.Redelivered), "86400 0.01")
}

func TestSimulateView(t *testing.T) {
	outage := func(consumerRate float64, policies ...dedup.FailurePolicy) func(*SimulateRequest) {
		return func(o *SimulateRequest) {
			o.Scenario.Delay.Values = []Duration{minute}
			o.Scenario.Outage = &Outage{From: 2 * minute, Until: 4 * minute}
			o.Scenario.ConsumerRate = consumerRate
			o.Policies = policies
		}
	}
	for name, change := range map[string]func(*SimulateRequest){
		"default": func(*SimulateRequest) {},
		"keys":    func(o *SimulateRequest) { o.Keys = []string{"user_id+amount", "payment_id", "offset"} },
		"same":    func(o *SimulateRequest) { o.Tiers = []Tiers{DurableTier, BothTiers} },
		"ttls": func(o *SimulateRequest) {
			o.Tiers = []Tiers{HotTier, BothTiers}
			o.TTLs = []Duration{2 * hour, hour}
			o.Scenario.Flushes = []Duration{minute}
		},
		"outage":    outage(3, dedup.FailOpen, dedup.FailClosed),
		"unlimited": outage(0, dedup.FailClosed),
		"undrained": outage(1.21, dedup.FailClosed),
	} {
		result, err := requestSimulation(t, change)
		assert.NilError(t, err)
		cmdtest.Golden(t, "simulate-"+name, cmdtest.Transcript(t, SimulateView(result)))
	}
}

func TestSimulateRequestErrors(t *testing.T) {
	lists := func(ttls int) func(*SimulateRequest) {
		return func(o *SimulateRequest) {
			o.Keys = []string{"colour", "shape"}
			o.Tiers = make([]Tiers, 2)
			o.Policies = make([]dedup.FailurePolicy, 2)
			o.TTLs = make([]Duration, ttls)
		}
	}
	durable := []Tiers{DurableTier}
	for want, change := range map[string]func(*SimulateRequest){
		"72 combinations, and the limit is 64": lists(9),
		"choose both, hot or durable":          lists(8),
		"--ttl and":                            func(o *SimulateRequest) { o.Tiers, o.StatedTTL = durable, true },
		"--flush apply":                        func(o *SimulateRequest) { o.Tiers, o.Scenario.Flushes = durable, []Duration{1} },
	} {
		_, err := requestSimulation(t, change)
		cmdtest.Fails(t, err, exit.Usage, want)
	}
}

func TestParseOutage(t *testing.T) {
	got, err := ParseOutage("6h..7h")
	assert.NilError(t, err)
	assert.Equal(t, *got, Outage{From: 6 * hour, Until: 7 * hour})
	for text, want := range map[string]string{"6h": "not a time range", "x..7h": `"x"`, "6h..y": `"y"`} {
		_, err := ParseOutage(text)
		assert.ErrorContains(t, err, want)
	}
}

func TestUnsafeKeyIsReportedWithoutHarm(t *testing.T) {
	for key, code := range map[string]finding.Code{"user_id": SharedKey, "payload_hash": ChangingKey} {
		assert.Equal(t, cmdtest.Dump(Run{Setup: Setup{Key: key}}.Findings()),
			cmdtest.Dump([]finding.Finding{{Code: code, Subject: key}}))
	}
}
