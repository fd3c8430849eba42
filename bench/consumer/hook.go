package consumer

import (
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// A Hook observes what happens to each record, e.g. to export metrics. Like the hooks of [kgo.WithHooks], it is
// called inline and concurrently, so it must be fast and must not panic.
type Hook interface {
	OnEvent(Event)
}

// An Event is a step in the processing of one record.
type Event struct {
	// Kind says what has happened, and so whether Class and Err are set.
	Kind Kind
	// Record has no DedupKey if Config.DedupKey returned an error, or was not called.
	Record Record
	// Elapsed is the time since a thread took the record or its batch.
	Elapsed time.Duration
	// Class is set for a DeadLetter.
	Class deadletter.Class
	// Err is the cause of a Retry, a Split, a DeadLetter or Waiting.
	Err error
}

// A Kind is the type of an [Event]. Its text suits a metric label.
type Kind string

// Each delivery of a record ends with one of the first four kinds, unless a rebalance or a shutdown interrupts it.
const (
	Processed  Kind = "processed"   // The handler succeeded.
	Duplicate  Kind = "duplicate"   // The event was processed before.
	Skipped    Kind = "skipped"     // See [ErrSkip]. A replay for another group is skipped too.
	DeadLetter Kind = "dead-letter" // The broker acknowledged the dead letter.
	Retry      Kind = "retry"       // The handler failed and will be called again.
	Split      Kind = "split"       // A batch failed and is tried again in halves. The event names its first record.
	// Waiting repeats while a claim, the store, the dead-letter topic, a [Temporary] error or a slow handler holds up
	// a record. For a batch, it names the first record.
	Waiting Kind = "waiting"
)
