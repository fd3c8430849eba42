package bench

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// A balanceWriter puts a calculated balance into the result of a run.
type balanceWriter struct {
	fetchBound float64 // the utilisation that too small fetches cause, of which only the simulation knows
	inBytes    bool    // the capacity of the consumers is a byte rate
	sameSizes  bool    // the records of all keys have the same mean size
}

func newBalanceWriter(d *deployment, s *engine.Sim) balanceWriter {
	w := balanceWriter{inBytes: d.config.Service.PerByte}
	w.sameSizes = d.experiment.Traffic.Sizes != nil || d.stream.isGenerated != nil
	if d.config.Kafka != nil {
		w.fetchBound = float64(s.KafkaStats().FetchBoundMax) / float64(d.config.Duration)
	}
	return w
}

// set replaces the balance of the run by a calculated one, and lets the findings about overload follow.
func (w balanceWriter) set(r *Result, b keyload.Balance) {
	r.Utilisation, r.MeanUtilisation = b.Utilisation, b.MeanUtilisation
	r.MeanUtilisation = max(r.MeanUtilisation, w.fetchBound)
	r.Utilisation = max(r.Utilisation, r.MeanUtilisation)
	w.setImbalance(r, b.Imbalance)

	explained := slices.ContainsFunc(r.Findings, func(f finding.Finding) bool {
		return f.Code == finding.FallsBehind || f.Code == finding.KeyExceedsThread || f.Code == finding.SmallFetches
	})
	if r.KeepsUp() {
		r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool {
			return f.Code == finding.FallsBehind || f.Code == finding.KeyExceedsThread && r.Utilisation <= 1
		})
	} else if !explained && !r.Livelock {
		r.add(finding.Finding{Code: finding.FallsBehind})
	}
}

// setImbalance sets the imbalance in the unit of the consumers, and in the other unit if all keys have the same sizes.
func (w balanceWriter) setImbalance(r *Result, imbalance float64) {
	if r.Imbalance == nil { // The run had no records.
		return
	}
	if r.BytesImbalance != nil && (w.inBytes || w.sameSizes) {
		r.BytesImbalance = &imbalance
	}
	if !w.inBytes || w.sameSizes {
		r.Imbalance = &imbalance
	}
	if r.ImbalanceFloor != nil {
		r.ImbalanceFloor = new(min(*r.ImbalanceFloor, *r.Imbalance))
	}
}
