package main

import (
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// This file applies --memory to the whole process. Only main sets its variables, because tests share one process.
var (
	// limitHeap gives the garbage collector a memory limit.
	limitHeap = func(bytes int64) {}
	// limitGarbage sets how far the heap may grow between collections, in percent.
	limitGarbage = func(percent int) {}
	// limitProcess ends the process with an error as soon as it needs more than the limit.
	limitProcess = func(*formats.MemoryLimit) {}
)

// ownProcess lets the commands set the limits of the process, except for those that the environment sets.
func ownProcess() {
	if os.Getenv("GOGC") == "" {
		limitGarbage = func(percent int) { debug.SetGCPercent(percent) }
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	// The rest is for the executable, and for large allocations between collections.
	limitHeap = func(bytes int64) { debug.SetMemoryLimit(max(64<<20, bytes/4*3)) }
	limitProcess = func(m *formats.MemoryLimit) {
		debug.SetMemoryLimit(m.ForHeap())
		go watchMemory(m)
	}
}

// watchMemory exits instead of cancelling a context, because the work would go on allocating until it noticed that.
func watchMemory(m *formats.MemoryLimit) {
	const interval = 5 * time.Millisecond // A collection of a full heap takes longer.
	for range time.Tick(interval) {
		if err := m.CheckProcess(); err != nil {
			ui.RemoveUnfinished()
			fmt.Fprintln(os.Stderr, "keyspread:", err)
			os.Exit(exit.Failure)
		}
	}
}
