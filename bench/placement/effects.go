package placement

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/units"
)

// Effects estimates how a change affects ordering, compaction, state stores and joins.
type Effects struct {
	Order         OrderRisk        `json:"order"`
	Compaction    Compaction       `json:"compaction"`
	State         StateMove        `json:"state"`
	CoPartitioned []CoPartition    `json:"coPartitioned"` // one per entry of Parameters.CoPartitioned
	Parameters    EffectParameters `json:"parameters"`
}

// EffectParameters holds the inputs for [Effects] that cannot be derived from keys. Zero means unknown.
type EffectParameters struct {
	Lag                int64   `json:"lag"`                // records pending on the worst partition at the change
	DrainRate          float64 `json:"drainRate"`          // consumer throughput per partition, in records/s
	StateBytes         int64   `json:"stateBytes"`         // total size of keyed state
	RestoreRate        float64 `json:"restoreRate"`        // state restore throughput, in bytes/s
	RestoreRateAssumed bool    `json:"restoreRateAssumed"` // output only: DefaultRestoreRate was used
	CoPartitioned      []int   `json:"coPartitioned"`      // partition counts of joined topics
}

// DefaultRestoreRate is the assumed state restore throughput, in bytes per second.
const DefaultRestoreRate = 50e6

// An OrderRisk describes the period in which a moved key's new records can overtake those pending
// on its old partition:
//
//	windowSeconds = lag / drainRate
//
// Partitions are FIFO, so later arrivals do not extend the window.
type OrderRisk struct {
	Keys          int      `json:"keys"`
	WindowSeconds *float64 `json:"windowSeconds"` // nil unless Lag and DrainRate are set
	Formula       string   `json:"formula"`
}

// Compaction describes the effect on a compacted topic. Compaction works per partition, so a moved
// key's last value stays on its old partition until it is deleted there.
type Compaction struct {
	KeysLeftBehind int `json:"keysLeftBehind"`
	// OffsetAsVersion is "fail" if any key moves, and otherwise "pass". A moved key can get lower
	// offsets, so consumers that use offsets as versions discard its updates.
	OffsetAsVersion string `json:"offsetAsVersion"`
}

// A StateMove estimates how much keyed state must be rebuilt:
//
//	bytesMoved   = stateBytes · keysMoved / keys, or the moved record bytes if stateBytes is unknown
//	secondsMoved = bytesMoved / restoreRate
//	secondsAll   = bytes / restoreRate
//
// Kafka Streams rebuilds all state. Its internal topics keep the old partition count, so the
// application must be reset (see InternalTopicManager.java).
type StateMove struct {
	Bytes        int64    `json:"bytes"`
	BytesMoved   int64    `json:"bytesMoved"`
	Of           string   `json:"of"`           // source of Bytes: state, records or unknown
	SecondsMoved *float64 `json:"secondsMoved"` // nil if Bytes is unknown
	SecondsAll   *float64 `json:"secondsAll"`
	Formula      string   `json:"formula"`
}

// A CoPartition reports whether another topic can be joined by key before and after the change.
// That topic is assumed to use the old client and encoding.
type CoPartition struct {
	Partitions int    `json:"partitions"`
	Before     bool   `json:"before"`
	After      bool   `json:"after"`
	Reason     string `json:"reason"` // explains why After is false
}

func effects(r *Churn, p EffectParameters) *Effects {
	if p.RestoreRate == 0 {
		p.RestoreRate, p.RestoreRateAssumed = DefaultRestoreRate, true
	}
	e := &Effects{
		Order:         OrderRisk{Keys: r.KeysMoved, Formula: "lag / drainRate"},
		Compaction:    Compaction{KeysLeftBehind: r.KeysMoved, OffsetAsVersion: "pass"},
		State:         stateMove(r, p),
		CoPartitioned: []CoPartition{},
	}
	if p.Lag > 0 && p.DrainRate > 0 {
		e.Order.WindowSeconds = finite(float64(p.Lag) / p.DrainRate)
	}
	if r.KeysMoved > 0 {
		e.Compaction.OffsetAsVersion = "fail"
	}
	for _, n := range p.CoPartitioned {
		e.CoPartitioned = append(e.CoPartitioned, coPartition(r, n))
	}
	if p.CoPartitioned == nil {
		p.CoPartitioned = []int{}
	}
	e.Parameters = p
	return e
}

func stateMove(r *Churn, p EffectParameters) StateMove {
	s := StateMove{Of: "unknown", Formula: "bytesMoved / restoreRate"}
	switch {
	case p.StateBytes > 0 && r.KeysMovedShare != nil:
		s.Of, s.Bytes = "state", p.StateBytes
		s.BytesMoved = int64(math.Round(float64(p.StateBytes) * *r.KeysMovedShare))
		s.Formula = "stateBytes · keysMoved / keys / restoreRate"
	case r.Bytes > 0:
		s.Of, s.Bytes, s.BytesMoved = "records", r.Bytes, r.BytesMoved
	default:
		return s
	}
	s.SecondsMoved = finite(float64(s.BytesMoved) / p.RestoreRate)
	s.SecondsAll = finite(float64(s.Bytes) / p.RestoreRate)
	return s
}

// coPartition checks a join with a topic of n partitions. Joins need equal counts and identical
// key placement.
func coPartition(r *Churn, n int) CoPartition {
	c := CoPartition{Partitions: n, Before: n == r.From.Partitions, After: n == r.To.Partitions && r.SameMapping}
	switch {
	case c.After:
	case n != r.To.Partitions:
		c.Reason = fmt.Sprintf("%s instead of %d", units.Plural(n, "partition"), r.To.Partitions)
	default:
		c.Reason = "the counts match, but keys are placed differently"
	}
	return c
}
