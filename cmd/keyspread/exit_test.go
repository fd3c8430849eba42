package main

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
)

// Scripts can distinguish invalid usage from invalid input.
func TestExitCodes(t *testing.T) {
	for line, want := range map[string]int{
		"map --client java -p 12 a": exitOK,
		"map --clients":             exitOK,
		"--help":                    exitOK,
		"map --client java -p 12 --key-encoding int32":                        exitFailure, // standard input holds x
		"spread missing.csv":                                                  exitFailure,
		"map --client java -p 12 a -o missing/out":                            exitFailure,
		"map --client java -p 12 --key-encoding int32 x":                      exitUsage,
		"map --client java -p 0 a":                                            exitUsage,
		"map --client nobody -p 6 a":                                          exitUsage,
		"map --client java -p 6 --wrong a":                                    exitUsage,
		"map --client java -p 6 --format xml a":                               exitUsage,
		"spread":                                                              exitUsage,
		"spread - --input-format xml":                                         exitUsage,
		"spread example:nothing":                                              exitUsage,
		"spread - --skip-bad -1":                                              exitUsage,
		"plan example:npm --rate 10/s --consumer-rate 1e-9/s":                 exitUsage,
		"plan example:npm --rate 10/s --consumer-rate 5/s --max-partitions 0": exitUsage,
		"plan example:npm --rate 10/s --consumer-rate 5/s --client kinesis":   exitUsage,
		"plan example:npm --rate 10/s --consumer-rate 5/s --utilisation NaN%": exitUsage,
		"dedup simulate --redelivered inf%":                                   exitUsage,
		"nothing":                                                             exitUsage,
		"merge - -":                                                           exitUsage,
		"simulate testdata/exit/wrong.yaml":                                   exitUsage,
		"simulate quiet-baseline --set workload.rat=5/s":                      exitUsage,
		"simulate quiet-baseline --set workload.users.count=0":                exitUsage,
		"simulate missing.yaml":                                               exitFailure,
		"simulate flights-replay --set workload.replay.trace=missing.csv":     exitFailure,
		"simulate flights-replay --set workload.replay.trace=example:none":    exitFailure,
	} {
		var stderr bytes.Buffer
		got := runQuickly(t.Context(), strings.Fields(line), strings.NewReader("x\n"), io.Discard, &stderr)
		if got != want {
			t.Errorf("keyspread %s: exit code %d, want %d (%s)", line, got, want, stderr.String())
		}
		if got != exitOK && stderr.Len() == 0 {
			t.Errorf("keyspread %s: failed without a message", line)
		}
	}
}

func TestWriteError(t *testing.T) {
	if code := runQuickly(t.Context(), []string{"map", "a"}, nil, brokenWriter{}, io.Discard); code != exitFailure {
		t.Errorf("exit code %d after a write error, want %d", code, exitFailure)
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("broken") }
