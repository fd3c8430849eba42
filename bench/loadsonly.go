package bench

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
)

// needsRecords reports whether a replication must be simulated. Under [Runner.LoadsOnly], it need not be if
// [calculator.fill] would replace its utilisation anyway, and the records could show no obstacle beyond the load.
func (t *replication) needsRecords() bool {
	d, e := t.deployment, t.spec.Experiment
	if !t.spec.loadsOnly || t.spec.keepNames || t.spec.followsTime || t.throttle != nil || d.producers.observes() ||
		!d.hasStableGroup() || d.config.Fair != nil || d.producers.keys.adapts() || e.Traffic.Ordering != nil || e.Traffic.Order != "" {
		return true
	}
	if k := d.config.Kafka; k != nil && (k.Share || engine.ClientsCanStall(k, e.meanRecord())) {
		return true
	}
	if t.medians != nil {
		return t.medians.balance == nil
	}
	load := d.stream.load(e, nil)
	return !load.HasKeys() || dropsKeys(d.strategy) || !d.modelHasRun(load) || d.routing(d.producers.last(), load) == nil
}

// meanRecord describes the records of an experiment.
func (e *Experiment) meanRecord() engine.MeanRecord {
	r := engine.MeanRecord{Seconds: 1 / e.threadRate(), Bytes: cmp.Or(e.Traffic.MeanSize(), sim.DefaultRecordBytes)}
	if e.Group.Service.PerByte {
		r.Seconds *= r.Bytes
	}
	return r
}
