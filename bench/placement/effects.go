package placement

import (
	"math"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
)

// Effects estimates how a change affects ordering, compaction and state stores.
type Effects struct {
	// OvertakenRecords and Switch are as in a simulation. They need the ConsumerRate, and the Lag or the Rate.
	OvertakenRecords *int            `json:"overtakenRecords"` // nil if the topic grows
	Switch           *metrics.Switch `json:"switch"`
	Drain            *metrics.Drain  `json:"drain"` // as in a plan; nil if Switch is
	// AtRisk is nil unless added partitions move the keys of a Kafka topic, and nothing else changes.
	AtRisk *metrics.AtRisk `json:"atRisk"`

	Compaction Compaction       `json:"compaction"` // applies only if the topic is compacted
	State      StateMove        `json:"state"`      // applies only if consumers keep state by key
	Parameters EffectParameters `json:"parameters"` // the inputs of these estimates

	Assumptions []finding.Assumption `json:"-"` // what these estimates rest on besides
}

// EffectParameters holds the inputs for [Effects] that cannot be derived from keys. Zero means unknown.
type EffectParameters struct {
	// Lag is the number of records that wait on the worst partition at the change. The others are taken to lag in
	// proportion to their loads. Without it, the backlog follows from the Rate.
	Lag          int64   `json:"lag"`
	Rate         float64 `json:"rate"`         // of the topic at its peak, in records/s
	Consumers    int     `json:"consumers"`    // before and after the change; the default is one for each of today's partitions
	ConsumerRate float64 `json:"consumerRate"` // throughput of one consumer, in records/s
	StateBytes   int64   `json:"stateBytes"`   // total size of keyed state
}

// RestoreRate is the assumed state restore throughput, in bytes per second. It is a round figure and not a measurement.
// The real rate depends on the brokers, the network and the state store, and the estimated times are inversely
// proportional to it.
const RestoreRate = 50e6

// Compaction describes the effect on a compacted topic. Compaction works per partition, so a moved
// key's last value stays on its old partition until it is deleted there.
type Compaction struct {
	KeysLeftBehind int `json:"keysLeftBehind"` // moved keys, each of which leaves a stale value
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
	Bytes        int64    `json:"bytes"`        // size of all state; 0 if unknown
	BytesMoved   int64    `json:"bytesMoved"`   // the part that belongs to moved keys
	Of           string   `json:"of"`           // source of Bytes: state, records or unknown
	SecondsMoved *float64 `json:"secondsMoved"` // nil if Bytes is unknown
	SecondsAll   *float64 `json:"secondsAll"`   // time to restore all state; nil if Bytes is unknown
}

func effects(r *Movement, p EffectParameters) *Effects {
	e := &Effects{
		Compaction: Compaction{KeysLeftBehind: r.KeysMoved, OffsetAsVersion: "pass"},
		State:      stateMove(r, p),
		Parameters: p,
	}
	if r.KeysMoved > 0 {
		e.Compaction.OffsetAsVersion = "fail"
		e.Assumptions = e.State.assumptions()
	}
	return e
}

// assumptions are minor unless the caller has said that there is any state.
func (s StateMove) assumptions() []finding.Assumption {
	rate := finding.Assumption{Setting: finding.RestoreRate, Value: RestoreRate, Unit: finding.BytesPerSecond}
	switch s.Of {
	case "state":
		return []finding.Assumption{rate}
	case "records":
		rate.Minor = true
		return []finding.Assumption{{Setting: finding.StateSize, Value: float64(s.Bytes), Unit: finding.Bytes, Minor: true}, rate}
	}
	return nil
}

func (e *Effects) assume(a finding.Assumption) { e.Assumptions = append(e.Assumptions, a) }

// stateMove estimates the state that moves. A stated size is divided equally among the keys, because a store usually
// holds one value per key, however many records the key has. Otherwise the bytes of the records stand in for the state.
func stateMove(r *Movement, p EffectParameters) StateMove {
	s := StateMove{Of: "unknown"}
	switch {
	case p.StateBytes > 0 && r.KeysMovedShare != nil:
		s.Of = "state"
		s.Bytes = p.StateBytes
		s.BytesMoved = int64(math.Round(float64(p.StateBytes) * *r.KeysMovedShare))
	case r.Bytes > 0:
		s.Of = "records"
		s.Bytes, s.BytesMoved = r.Bytes, r.BytesMoved
	default:
		return s
	}
	s.SecondsMoved = finite(float64(s.BytesMoved) / RestoreRate)
	s.SecondsAll = finite(float64(s.Bytes) / RestoreRate)
	return s
}
