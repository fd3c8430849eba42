package strategytest

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traces"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// Results are comparable only while these numbers stay as they are. The scenarios in bench/speed/workloads describe the
// same workloads to the command, and a test compares their results.
const (
	partitions   = 12
	consumerRate = 1000 // records/s
	// At half of the group's capacity, a consumer is overloaded only through skew, which a strategy can remove.
	rate = partitions * consumerRate / 2
	// No consumer can process such a key, so a strategy must choose between the key's order and its latency.
	hotRate = 1.5 * consumerRate
	// A single producer would know the whole load, which flatters the strategies that count records.
	producers = 4
	// A moving key stays at its peak for this long. A longer window would average the peak away.
	peak = 5 * time.Second
)

// A workload is traffic, with the throughput of one consumer in records/s.
type workload struct {
	name         string
	traffic      *traffic.Traffic
	consumerRate float64
}

func standardWorkloads() ([]workload, error) {
	edits, err := readWikipedia()
	if err != nil {
		return nil, fmt.Errorf("read the Wikipedia trace: %w", err)
	}
	edits.Speed = 24 * 60 // a day in a minute
	edits.Producers = producers

	synthetic := func(name string, t traffic.Traffic) workload {
		t.Duration = time.Minute
		t.Users.Count = 100_000 // With far fewer, chance alone would unbalance the even workload.
		t.Producers = producers
		return workload{name, &t, consumerRate}
	}
	zipf := traffic.Zipf{S: 0.99} // the default of YCSB
	return []workload{
		synthetic("even", traffic.Traffic{Rate: rate}),
		synthetic("zipf", traffic.Traffic{Rate: rate, Users: traffic.Population{Distribution: zipf}}),
		synthetic("hot-user", traffic.Traffic{Rate: rate - hotRate, Hot: []traffic.HotKey{{Key: "user-8831", Rate: hotRate}}}),
		// One key rises while another fades, so together they send about as much as the hot user.
		synthetic("moving", traffic.Traffic{
			Rate: rate - hotRate, Trends: traffic.Trends{Every: 2 * peak, Duration: 3 * peak, Rate: hotRate},
		}),
		synthetic("tenants", traffic.Traffic{
			Rate: rate, Key: traffic.ByTenant, Tenants: traffic.Population{Count: 200, Distribution: zipf},
		}),
		// The replay peaks at 900 records/s, which is half of the capacity here too.
		{"wikipedia", edits, 150},
	}, nil
}

func readWikipedia() (*traffic.Traffic, error) {
	compressed, _, _ := traces.Lookup("wikipedia")
	text, err := zstd.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, err
	}
	defer text.Close()
	rows, err := csv.NewReader(text).ReadAll()
	if err != nil {
		return nil, err
	}
	var records []traffic.Record
	for _, row := range rows[1:] { // The header is time,key,tenant.
		milliseconds, err := strconv.ParseInt(row[0], 10, 64)
		if err != nil {
			return nil, err
		}
		records = append(records, traffic.Record{Time: time.UnixMilli(milliseconds), Key: []byte(row[1]), Tenant: row[2]})
	}
	return traffic.FromRecords(slices.Values(records))
}

func (w workload) experiment(s strategy.Strategy) *bench.Experiment {
	return &bench.Experiment{
		Traffic:    w.traffic,
		Topic:      partition.Topic{Partitions: partitions},
		Group:      bench.Group{Service: sim.Service{Rate: w.consumerRate}},
		Strategies: []strategy.Strategy{s},
		Peak:       peak,
		Seed:       1,
	}
}
