package checkcmd

import (
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// trialFlags are the flags of check that also describe the question to simulate.
var trialFlags = []string{
	"rate", "peak-factor", "peak-window", "growth", "horizon", "record-size", "partitions", "client", "partition-rate",
	"consumer-rate", "processing-time", "threads", "assignor", "consumer-client", "utilisation", "since", "until", "command-config",
}

// addLimits adds what would have to happen for the consumers of a topic to fail, if their load was judged.
func addLimits(d *document.Document, v *contract.Verdict, namesTopic bool) {
	if v.Limits == nil {
		return
	}
	heading := reports.WhatBreaksFirst
	if namesTopic {
		heading += " in " + v.Topic
	}
	d.Tables = append(d.Tables, reports.LimitsTable(heading, "Checked", v.Limits))
	if v.Trial.Words == nil {
		return
	}
	given := slices.DeleteFunc(slices.Clone(v.Trial.Flags), func(f words.Flag) bool {
		return !slices.Contains(trialFlags, f.Name) && !slices.Contains(setup.FieldFlags, f.Name)
	})
	balance.AddTrials(d, v.Limits, balance.Trial{
		Arguments: words.CommandLine{Words: v.Trial.Words}.Without(),
		Flags: func(l metrics.Limit) []words.Flag {
			return append(slices.Clone(given), words.Flag{Name: "consumers", Value: strconv.Itoa(l.Consumers)})
		},
	})
}
