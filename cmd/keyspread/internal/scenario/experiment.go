package scenario

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// A Case is one variant at one partition count. Its experiment has a single strategy.
type Case struct {
	Variant
	*bench.Experiment
}

// Cases returns every variant at every partition count, ordered by the count. They share their traffic.
func (s *Scenario) Cases() (list []Case) {
	for _, n := range s.Topic.Partitions {
		for _, v := range s.Variants {
			e := s.experiment(n)
			e.Strategies = []strategy.Strategy{v.Value}
			e.Migration = v.Migration.mode()
			list = append(list, Case{v, e})
		}
	}
	return list
}

// PartitionsToday returns the count from which keys move.
func (s *Scenario) PartitionsToday() int {
	return cmp.Or(s.Topic.PartitionsToday, s.Topic.Partitions[0])
}

// experiment converts all but the strategies and migrations, for n partitions.
func (s *Scenario) experiment(n int) *bench.Experiment {
	if e := s.rescaled[n]; e != nil {
		e = new(*e)
		e.PartitionsToday = s.PartitionsToday()
		return e
	}
	e := &bench.Experiment{
		Target:            float64(s.Consumers.Target),
		KeysRenamed:       s.KeysRenamed,
		KeysLoseOrder:     s.KeysLoseOrder,
		TablesFromTraffic: s.TablesFromTraffic,
		Traffic:           s.traffic,
		Topic:             s.topic.Resized(n),
		PartitionsToday:   s.PartitionsToday(),
		Group:             s.group(),
		Kafka:             s.kafkaConfig(),
		Unkeyed:           s.unkeyed(),
		Warmup:            time.Duration(s.Workload.Warmup),
		Peak:              time.Duration(s.Workload.Peak),
		SplitPeriod:       s.SplitPeriod,
		Seed:              uint64(s.Seed),
	}
	for _, c := range s.Changes {
		e.Changes = append(e.Changes, bench.Change{At: time.Duration(c.At), Partitions: c.Partitions, Consumers: c.Consumers})
	}
	e.NoisyTenants = s.NoisyTenants
	return e
}

func (s *Scenario) group() bench.Group {
	c := s.Consumers
	g := bench.Group{
		Consumers:          c.Count,
		Threads:            c.Threads,
		Service:            c.Service.Model(),
		Assignor:           cmp.Or(assignor.Assignor(c.Assignor), assignor.Range),
		Library:            c.Library,
		GrownFrom:          c.GrownFrom,
		Owners:             c.Owners,
		IdealQueues:        c.Model == FIFO,
		ParallelPartitions: c.ParallelPartitions,
	}
	if client := s.topic.WithDefaults().Client; g.Library == "" && client.System == "Kafka" {
		if library := clientlib.Of(client); library != clientlib.Java && library.Title != "" { // A custom partitioner has no title.
			g.Library = library.Name
		}
	}
	for _, change := range c.Changes {
		if change.Stop {
			g.Stops = append(g.Stops, s.stop(change))
			continue
		}
		speed := sim.SpeedChange{Member: change.Consumer, At: int64(change.At), Factor: float64(*change.Speed)}
		g.Speeds = append(g.Speeds, speed)
		if change.Until != nil {
			g.Speeds = append(g.Speeds, sim.SpeedChange{Member: change.Consumer, At: int64(*change.Until), Factor: 1})
		}
	}
	return g
}

// Model returns the processing times as the simulator takes them.
func (s Service) Model() (m sim.Service) {
	if s.Distribution == constantTimes {
		m.Distribution = sim.Constant
	}
	if s.Rate != nil {
		m.Rate = s.Rate.PerSecond
		m.PerByte = s.Rate.Bytes
	}
	for _, share := range slices.Sorted(maps.Keys(s.Quantiles)) {
		m.Distribution = sim.FromQuantiles
		m.Quantiles = append(m.Quantiles, sim.Quantile{Share: share, Time: int64(s.Quantiles[share])})
	}
	return m
}

func (s *Scenario) stop(m ConsumerChange) sim.Stop {
	stop := sim.Stop{Member: m.Consumer, From: int64(m.At), Restart: m.Restart != nil && *m.Restart}
	if m.Until != nil {
		stop.To = int64(*m.Until)
	}
	if m.SessionTimeout != nil {
		stop.Rebalance = true
		stop.SessionTimeout = int64(*m.SessionTimeout)
	} else if s.Consumers.Model != FIFO || stop.Restart {
		stop.Rebalance = true
		stop.SessionTimeout = s.Kafka.duration(s.groupProperty("session.timeout.ms"))
	}
	return stop
}

// JSONSchema lists and describes the migration methods.
func (m Migration) JSONSchema() *jsonschema.Schema {
	s := config.EnumSchema(m.Names())
	s.Description = "at-once: producers continue, so records of moved keys can be reordered. " +
		"drain-first: producers pause until the backlog is processed. " +
		"new-topic: producers switch to a new topic, and consumers finish each key's old records first."
	return s
}

// mode returns the simulator's equivalent of m. An empty Migration means at-once.
func (m Migration) mode() sim.Migration {
	return sim.Migration(max(0, slices.Index(m.Names(), string(m))))
}
