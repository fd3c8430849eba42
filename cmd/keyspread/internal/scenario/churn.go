package scenario

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition"
)

// FromChurn returns a YAML scenario that simulates a partition increase with the lag and drain
// rate in r.Effects. The source is a key file (see [RelativeSource]) or a distribution.
func FromChurn(r *placement.Movement, source string) (string, error) {
	s, err := churnScenario(r, source)
	if err != nil {
		return "", err
	}
	text, err := config.Marshal(s)
	if err != nil {
		return "", err
	}
	// Churn allows rates that a simulation does not. A single key stands in for the input, which is not read again.
	var keys partition.KeyTable
	if _, err := keys.Add([]byte("any"), 1, 0, 0); err != nil {
		return "", err
	}
	if err := s.Resolve(Options{Sample: &traffic.Traffic{Keys: &keys}}); err != nil {
		return "", err
	}
	const comment = "# The consumer pauses until the lag has built up. The rate keeps the busiest partition half busy.\n"
	return comment + string(text), nil
}

// The limits of a scenario from churn.
const (
	maxWaitMillis = 365 * 24 * 3600 * 1000 / 2 // The initial pause lasts at most half a year.
	maxPartitions = 10_000                     // This repeats the maximum of [TopicChange.Partitions].
)

// churnScenario adds partitions while a backlog exists. The consumer is paused until the requested lag builds up. The
// busiest partition runs at 50% utilisation, so the lag takes as long to drain as to build up, and a run of three times
// the pause shows the whole recovery.
func churnScenario(r *placement.Movement, source string) (*Scenario, error) {
	perPartition := make([]int64, r.From.Partitions)
	for _, f := range r.Flow {
		perPartition[f.From] += f.Records
	}
	fullest := float64(slices.Max(perPartition))
	switch {
	case !r.SameMapping || r.To.Partitions <= r.From.Partitions:
		return nil, errors.New("only adding partitions can be simulated; keep the client and key encoding")
	case r.To.Partitions > maxPartitions:
		return nil, fmt.Errorf("at most %d partitions can be simulated", maxPartitions)
	case r.Effects == nil:
		return nil, fmt.Errorf("%s does not write to a topic", r.From.Client.Name)
	case r.Effects.Parameters.Lag == 0 || r.Effects.Parameters.DrainRate == 0:
		return nil, errors.New("the lag and drain rate are required; set --lag and --consumer-rate")
	case fullest == 0:
		return nil, errors.New("no records are partitioned by key")
	}
	lag, service := r.Effects.Parameters.Lag, r.Effects.Parameters.DrainRate
	wait := math.Ceil(float64(lag) / (service / 2) * 1000) // milliseconds to build up the lag
	if wait > maxWaitMillis {
		return nil, fmt.Errorf("%s at %g/s take too long to simulate", units.Plural(lag, "record"), service)
	}
	at := units.Duration(wait * 1e6)
	rate := service / 2 * float64(r.Records) / fullest
	from, to := r.From.Partitions, r.To.Partitions
	waiting := units.Plural(lag, "record")
	s := &Scenario{
		Name:     fmt.Sprintf("from-%d-to-%d", from, to),
		Question: fmt.Sprintf("What does it cost to grow from %d to %d partitions with a lag of %s?", from, to, waiting),
		Seed:     defaultScenario().Seed,
		// The warm-up leaves the pause out of the latency.
		Workload: Workload{Duration: 3 * at, Warmup: at, Rate: config.RecordRate(units.Round(rate, 4))},
		Topic: TopicSpec{
			Partitions: []int{from}, Client: ClientName(r.From.Client.Name), KeyEncoding: r.From.Encoding.String(),
		},
		// Each partition has an ideal queue of its own and a constant speed, as in the estimate of churn.
		Consumers: Consumers{
			Model: "fifo", Count: 1, ParallelPartitions: true,
			Service: Service{Rate: &units.Rate{PerSecond: service}, Distribution: constantTimes},
			Changes: []ConsumerChange{{Stop: true, Until: &at}},
		},
		Strategies: defaultScenario().Strategies,
		Changes:    []TopicChange{{At: at, Partitions: to}},
		Migrations: []Migration{"at-once", "drain-first", "new-topic"},
	}
	if !traffic.IsKeySpace(source) {
		s.Workload.Profile = source
		return s, nil
	}
	space, err := traffic.ParseKeySpace(source)
	if err != nil {
		return nil, err
	}
	s.Workload.Users = &Population{Count: space.KeyCount, Distribution: Distribution(space.Users().Shape().String())}
	return s, nil
}

// RelativeSource returns the name by which a scenario saved in file refers to a key source.
func RelativeSource(file, source string) (string, error) {
	switch {
	case source == "-":
		return "", errStdin
	case strings.HasPrefix(source, ExamplePrefix), traffic.IsKeySpace(source), filepath.IsAbs(source),
		strings.Contains(source, "://"), slices.Contains(Examples(), source):
		return source, nil
	}
	if named, err := filepath.Rel(filepath.Dir(file), source); err == nil {
		return filepath.ToSlash(named), nil
	}
	return filepath.Abs(source)
}
