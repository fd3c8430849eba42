package main

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
)

func TestEstimateComesFirst(t *testing.T) {
	const scenario = "{name: s, workload: {duration: 1s, rate: 1e6/s, users: {count: 9}}, consumers: {service: {rate: 1e6/s}}}"
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for flags, want := range map[string]string{
		"":                           "",
		"--set workload.duration=2h": "simulating 7,200 million records; estimated time",
		"--sweep workload.duration=1s,999s --runs 4 -p 2,3": "simulating 8,000 million records; estimated time",
	} {
		var stderr bytes.Buffer
		run(ctx, strings.Fields("simulate - -s key-hash "+flags), strings.NewReader(scenario), io.Discard, &stderr)
		if got := stderr.String(); !strings.Contains(got, want) || strings.Count(got, "estimated") != min(1, len(want)) {
			t.Errorf("%q: %q, want %q", flags, got, want)
		}
	}
}
