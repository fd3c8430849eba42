// Package verify sends a scenario's workload to Kafka, and compares real consumers with the simulation.
//
// [NewWorkload] and [Workload.Produce] write to an existing topic. [Prepare] and [Comparison.Measure] run producers
// and consumers on temporary topics. The clients are franz-go, configured like the Java clients that are simulated.
package verify

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// Schema identifies the JSON format of a [Report].
const Schema = "keyspread/verify/v1"

// Prefix starts the name of every temporary topic and group.
const Prefix = "keyspread-verify-"

// Findings about a measurement.
const (
	// MissedSchedule means that the share Value of the records was handled late, by up to Duration. The Variant says
	// by whom.
	MissedSchedule finding.Code = "missed-schedule"
	// UnknownGroupSettings means that the broker did not show its settings for consumer groups.
	UnknownGroupSettings finding.Code = "unknown-group-settings"
	// OtherAssignment means that the assignor in Subject may assign partitions differently than simulated.
	OtherAssignment finding.Code = "other-assignment"
	// NotDeleted means that temporary topics or groups remain. The Description lists them, with one of the errors.
	NotDeleted finding.Code = "not-deleted"
)

// The variants of [MissedSchedule].
const (
	lateProducer  finding.Variant = "producer"  // the producer sent the records late
	lateConsumers finding.Variant = "consumers" // the consumers processed the records late
)

// A Cluster says how to reach Kafka. See [kafka.Connect].
type Cluster struct {
	Config  *kafka.Config
	Address string
	Timeout time.Duration // the limit for one request, including retries
}

func (c Cluster) connect(ctx context.Context, opts ...kgo.Opt) (*kafka.Client, error) {
	return kafka.Connect(ctx, c.Config, c.Address, c.Timeout, opts...)
}

// A Report compares the simulation of a scenario with measurements.
type Report struct {
	Schema      string        `json:"schema"`
	Scenario    string        `json:"scenario"` // name
	Seed        uint64        `json:"seed"`
	Broker      string        `json:"broker"` // bootstrap address; empty for the in-process cluster
	Comparisons []*Comparison `json:"comparisons"`
}

// A Comparison holds both results for one strategy and partition count.
type Comparison struct {
	*Workload
	Topic           string        `json:"topic"`             // name of the temporary topic and group
	ExpectedSeconds float64       `json:"expectedSeconds"`   // simulated time until the last record is processed
	Skipped         string        `json:"skipped,omitempty"` // why there is no measurement
	Simulated       *scenario.Row `json:"simulated"`
	Measured        *scenario.Row `json:"measured"` // nil until measured; its findings are about the run
}

// Prepare simulates every strategy of a scenario, and marks those that cannot be measured as skipped. It does not
// connect to Kafka. Its errors are those of [bench.Run] and [bench.Generate].
func Prepare(ctx context.Context, s *scenario.Scenario, runner bench.Runner) (*Report, error) {
	runner.Runs = 1
	runner.KeepNames = true // The broker gets these very keys.
	cases := s.Cases()
	results, err := scenario.RunCases(ctx, runner, cases)
	if err != nil {
		return nil, err
	}
	report := &Report{Schema: Schema, Scenario: s.Name, Seed: uint64(s.Seed)}
	for i, r := range results {
		w, err := NewWorkload(ctx, cases[i])
		if err != nil {
			return nil, err
		}
		c := &Comparison{
			Workload: w, Topic: Prefix + strings.ToLower(rand.Text()[:12]), Simulated: r,
			ExpectedSeconds: r.DurationSeconds + r.DrainSeconds,
		}
		c.Skipped = c.unsupported()
		report.Comparisons = append(report.Comparisons, c)
	}
	return report, nil
}

// unsupported returns why the clients of this package cannot run the workload faithfully, or "".
func (c *Comparison) unsupported() string {
	switch {
	case c.config.Kafka == nil:
		return "the fifo model describes no real client; add --set consumers.model=kafka"
	case c.config.ParallelPartitions:
		return "each real consumer has one thread; add --set consumers.parallelPartitions=false"
	case c.config.Kafka.Share || c.config.Kafka.Concurrency > 0:
		return "share groups and threads are only simulated"
	case c.config.SchedulesTenants:
		return "fair queuing and consumer quotas are only simulated"
	case c.experiment.Migration != sim.AtOnce:
		return "migrations other than at-once are only simulated"
	case *c.Simulated.Evictions > 0:
		return evicted
	case c.Records == 0:
		return "the workload has no records"
	case c.Records > limits.MeasuredRecords:
		return fmt.Sprintf("a measurement can have at most %s records; add --set workload.duration=1m", units.FormatCount(limits.MeasuredRecords))
	}
	return ""
}

const evicted = "a poll takes longer than max.poll.interval.ms, and eviction is only simulated"

// A skipError ends a measurement that would not be comparable with the simulation.
type skipError string

func (e skipError) Error() string { return string(e) }

func skipf(format string, args ...any) error { return skipError(fmt.Sprintf(format, args...)) }

// Measure runs the workload and sets Measured, or Skipped if the run turns out not to be comparable. It does nothing
// if c is skipped already. A nil cluster selects kfake, an in-process imitation of Kafka. progress, if not nil,
// receives the share of the records that have been processed.
//
// Measure creates topics and groups whose names start with c.Topic, and deletes them even if it fails or ctx ends.
// If that is impossible, the error or a finding of the result names them.
func (c *Comparison) Measure(ctx context.Context, cluster *Cluster, progress func(float64)) error {
	if c.Skipped != "" {
		return nil
	}
	r := newRun(c)
	if cluster == nil {
		fake, err := r.startFake()
		if err != nil {
			return err
		}
		defer fake.Close()
		cluster = &Cluster{new(kafka.Config), fake.ListenAddrs()[0], 30 * time.Second}
	}
	r.cluster = *cluster
	admin, err := cluster.connect(ctx)
	if err != nil {
		return err
	}
	defer admin.Close()
	r.control = admin
	err = explain(admin, r.measure(ctx, progress),
		fmt.Sprintf("All on topics and groups with the prefix %q", Prefix))
	left := r.cleanUp(context.WithoutCancel(ctx))
	if err != nil && left == "" {
		// An interrupted member does not wait for its last request, which can create the group again after its deletion.
		const inFlight = 200 * time.Millisecond // This leaves time to stop within a second of Ctrl-C.
		time.Sleep(inFlight)
		left = r.cleanUp(context.WithoutCancel(ctx))
	}
	reason, skipped := errors.AsType[skipError](err)
	switch {
	case err != nil && left != "": // Callers replace the text of a cancellation, so it must not be wrapped.
		return fmt.Errorf("%v\nCould not delete %s; use kafka-topics.sh --delete and kafka-consumer-groups.sh --delete",
			err, left)
	case skipped:
		c.Skipped = string(reason)
		return nil
	case err != nil:
		return err
	}
	measured, err := bench.Evaluate(context.WithoutCancel(ctx), c.experiment, &r.measurement)
	if err != nil {
		return err
	}
	measured.Findings = append(measured.Findings, r.findings()...)
	if left != "" {
		measured.Findings = append(measured.Findings, finding.Finding{Code: NotDeleted, Description: left})
	}
	c.Measured = new(*c.Simulated)
	c.Measured.Result = measured
	return nil
}
