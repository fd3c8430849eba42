package setup

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// Assumptions returns the defaults behind a scenario of the setup: the values without a source, and the defaults of the input
// and of the simulator. The planner lists its own. The window is the one in which a run has read a recording, or 0.
func (s *Setup) Assumptions(sc *scenario.Scenario, windowSeconds float64) []finding.Assumption {
	e := sc.Cases()[0].Experiment
	generated := e.Traffic.Keys == nil || e.Traffic.Origin != nil // One hash is as good as another for such keys.
	sharesPartitions := s.Consumers.Known() && s.Consumers.V < slices.Max(sc.Topic.Partitions)
	var list []finding.Assumption
	assume := func(applies bool, a finding.Assumption) {
		if applies {
			list = append(list, a)
		}
	}

	count := float64(sc.Topic.Partitions[0])
	assume(!s.Partitions.Known(), finding.Assumption{Setting: finding.Partitions, Value: count})
	assume(!s.Consumers.Known(), finding.Assumption{Setting: finding.Consumers, Value: count})
	if a := s.Assumed; a != nil {
		assume(!a.KnownPeak, rateAssumption(finding.PeakRate, a.PeakRate))
		assume(true, rateAssumption(finding.ConsumerRate, a.ConsumerRate))
	}
	ofTraffic, ofModel := s.assumedElsewhere(sc)
	list = append(list, ofTraffic...)
	assume(!s.Client.Known(), finding.Assumption{Setting: finding.Client, Name: string(sc.Topic.Client), Minor: generated})
	assume(!s.Encoding.Known() && e.Topic.Encoding == partition.Raw, finding.Assumption{Setting: finding.KeyEncoding, Minor: generated})

	timed := s.Input != nil && s.Input.Traffic.Timeline != nil && s.Plan == nil || s.simulatesFile() && sc.Premise().Load != words.Averaged
	assume(timed && s.Window.Origin <= FromInput, finding.Assumption{
		Setting: finding.PeakWindow, Value: cmp.Or(windowSeconds, e.Peak.Seconds(), time.Minute.Seconds()), Unit: finding.Seconds,
		Minor: s.simulatesFile() && windowSeconds == 0,
	})
	list = append(list, slices.DeleteFunc(slices.Clone(s.assumed), func(a finding.Assumption) bool { return s.Edits.Replaces(a.Setting) })...)
	assume(!s.Assignor.Known(), finding.Assumption{Setting: finding.Assignor, Name: string(e.Group.Assignor), Minor: !sharesPartitions})
	assume(!s.Threads.Known() && !e.Group.IdealQueues, finding.Assumption{Setting: finding.Threads, Value: 1, Minor: true})
	list = append(list, ofModel...)
	assume(!s.Target.Known(), finding.Assumption{Setting: finding.Target, Value: metrics.UtilisationLimit, Unit: finding.Share, Minor: true})
	assume(!s.Seed.Known(), finding.Assumption{Setting: finding.Seed, Value: float64(s.Seed.V), Minor: true})
	return finding.MergeAssumptions(list)
}

func rateAssumption(setting finding.Setting, rate units.Rate) finding.Assumption {
	a := finding.Assumption{Setting: setting, Value: rate.PerSecond, Unit: finding.RecordsPerSecond}
	if rate.Bytes {
		a.Unit = finding.BytesPerSecond
	}
	return a
}

// assumedElsewhere returns the defaults that the input and the scenario have recorded.
func (s *Setup) assumedElsewhere(sc *scenario.Scenario) (ofTraffic, ofModel []finding.Assumption) {
	if s.Input != nil {
		ofTraffic = slices.DeleteFunc(slices.Clone(s.Input.Assumptions), func(a finding.Assumption) bool {
			return a.Setting == finding.Client || a.Setting == finding.KeyEncoding || s.Edits.Replaces(a.Setting)
		})
	}
	for _, a := range sc.Assumptions() {
		switch a.Setting {
		case finding.EvenKeys, finding.EvenTenants, finding.OtherKeys, finding.OtherTenants:
			if s.simulatesFile() { // Otherwise the scenario cannot tell what the input has stated.
				ofTraffic = append(ofTraffic, a)
			}
		case finding.SteadyTraffic:
			ofTraffic = append(ofTraffic, a)
		default:
			ofModel = append(ofModel, a)
		}
	}
	return ofTraffic, ofModel
}

// assumeRun records the defaults that the scenario for an INPUT states, although the user has not.
func (s *Setup) assumeRun(e *bench.Experiment) {
	s.assumed = nil
	if s.Unit() == placement.Bytes && !s.RecordSize.Known() && !s.Input.Traffic.HasSizes() { // It decides the latency.
		s.assumed = append(s.assumed, finding.Assumption{Setting: finding.RecordSize, Value: e.Traffic.MeanSize(), Unit: finding.Bytes})
	}
	if seconds := e.Traffic.Duration.Seconds(); seconds > 0 {
		s.assumed = append(s.assumed, finding.Assumption{Setting: finding.Duration, Value: seconds, Unit: finding.Seconds, Minor: true})
	}
}
