package setup

import (
	"cmp"
	"context"
	"time"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file pairs the values of a setup with the fields of a scenario.

// simulatesFile reports whether a scenario file is run as it is, and is not only the traffic for a plan or a check.
func (s *Setup) simulatesFile() bool {
	return s.Source.Kind == input.Scenario && s.Plan == nil && s.Purpose != Planning && s.Purpose != Checking
}

// useScenario offers the values of a scenario file.
func (s *Setup) useScenario(ctx context.Context) error {
	if s.Source.Kind != input.Scenario {
		return nil
	}
	o := scenario.Options{HasSpeed: s.Speed.Known()}
	if s.simulatesFile() {
		o = s.scenarioOptions(ctx)
	}
	file, err := s.Reader.DecodeScenario(ctx, s.Source.Path, o)
	if err != nil {
		return err
	}
	s.generatesKeys = !file.Workload.IsRecorded()
	group := s.Group
	s.offerFields(file, o, FromScenario)
	if s.Purpose != Planning && s.Purpose != Checking {
		return nil
	}
	if file.Consumers.ParallelPartitions && s.Plan == nil {
		s.Notef("the consumers of %s process partitions in parallel, so each partition counts as a consumer", s.Source.Path)
	}
	// A new topic has no group yet. And a plan never shrinks a group, so a lower --max-consumers must replace the scenario's.
	isNew, tooMany := s.Count() == 0 && s.Purpose == Planning, s.MaxConsumers.Known() && s.Consumers.V > s.MaxConsumers.V
	if isNew || tooMany || file.Consumers.ParallelPartitions {
		s.Consumers = group.Consumers
	}
	return nil
}

// offerFields offers the fields of a scenario that is not resolved yet. Those that the options override have that origin.
func (s *Setup) offerFields(sc *scenario.Scenario, o scenario.Options, others Origin) {
	present := s.Origins()
	from := func(path, flag string) Origin {
		if !o.Overrides(path) {
			return others
		}
		s.noteReplaced(present[flag], flag, path)
		return FromOverride
	}
	if counts := sc.Topic.Partitions; counts != nil {
		s.Partitions.Offer(counts, from("topic.partitions", "partitions"))
	}
	if client, err := partition.Lookup(string(sc.Topic.Client)); err == nil && sc.Topic.Client != "" { // Resolve reports errors.
		s.Client.Offer(client, from("topic.client", "client"))
	}
	if encoding, err := partition.ParseKeyEncoding(sc.Topic.KeyEncoding); err == nil && sc.Topic.KeyEncoding != "" {
		s.Encoding.Offer(&encoding, from("topic.keyEncoding", "key-encoding"))
	}
	if sc.StatesSeed() {
		s.Seed.Offer(uint64(sc.Seed), from("seed", "seed"))
	}
	if o.Overrides("workload.sizes") {
		s.RecordSize.Offer(s.RecordSize.V, from("workload.sizes", "record-size"))
	}
	offer(&s.Window, time.Duration(sc.Workload.Peak), from("workload.peak", "peak-window"))

	c, service := sc.Consumers, sc.Consumers.Service.Model()
	offer(&s.Consumers, c.Count, from("consumers.count", "consumers"))
	offer(&s.Threads, c.Threads, from("consumers.threads", "threads"))
	offer(&s.Assignor, sc.StatedAssignor(), from("consumers.assignor", "assignor"))
	offer(&s.Target, float64(c.Target), from("consumers.target", "utilisation"))
	offer(&s.ConstantTimes, service.Distribution == sim.Constant, others)
	rate := units.Rate{PerSecond: cmp.Or(service.Rate, units.Round(1e9/service.Mean(), 6)), Bytes: service.PerByte} // Quantiles have no rate.
	s.Speed.Offer(Speed{Rate: rate, OfThread: true}, from("consumers.service.rate", s.Speed.V.flag()))
}

// replaceFields gives a scenario file the values that have won against its own.
func (s *Setup) replaceFields(sc *scenario.Scenario) {
	replace := func(o Origin, path, flag string, set func()) {
		if o != Default && o != FromScenario && o != FromOverride {
			set()
			sc.Attribute(path, "--"+flag)
		}
	}
	t, c := &sc.Topic, &sc.Consumers
	replace(s.Partitions.Origin, "topic.partitions", "partitions", func() { t.Partitions = s.Partitions.V })
	replace(s.Client.Origin, "topic.client", "client", func() { t.Client = scenario.ClientName(s.Client.V.Name) })
	replace(s.Encoding.Origin, "topic.keyEncoding", "key-encoding", func() { t.KeyEncoding = s.Encoding.V.String() })
	replace(s.Seed.Origin, "seed", "seed", func() { sc.Seed = scenario.Seed(s.Seed.V) })
	replace(s.Window.Origin, "workload.peak", "peak-window", func() { sc.Workload.Peak = units.Duration(s.Window.V) })
	replace(s.RecordSize.Origin, "workload.sizes", "record-size", func() { sc.Workload.Sizes = scenario.FixedSize(int64(s.RecordSize.V)) })
	replace(s.Consumers.Origin, "consumers.count", "consumers", func() { c.Count = s.Consumers.V })
	replace(s.Threads.Origin, "consumers.threads", "threads", func() { c.Threads = s.Threads.V })
	replace(s.Assignor.Origin, "consumers.assignor", "assignor", func() { c.Assignor = scenario.Assignor(s.Assignor.V) })
	replace(s.Target.Origin, "consumers.target", "utilisation", func() { c.Target = config.Share(s.Target.V) })
	replace(s.Speed.Origin, "consumers.service", s.Speed.V.flag(), func() { c.Service.Rate, c.Service.Quantiles = new(s.threadRate()), nil })
	if library, _ := clientlib.Lookup(s.Library.V); library != nil {
		c.Library = library.Name
		if !s.Assignor.Known() {
			c.Assignor = scenario.Assignor(library.Assignor)
		}
	}
}
