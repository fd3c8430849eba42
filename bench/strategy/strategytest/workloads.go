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
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/traffic/traces"
	"github.com/keyspread/keyspread/partition"
)

// A Workload is an experiment on which subjects compete. The subjects are its strategies, so it must have none itself.
type Workload struct {
	Name        string  // follows "workload=" in the name of a benchmark; required
	Problem     Problem // selects the subjects that run; the default is HotKeys
	Description string  // a sentence or two, which keyspread compare shows beside the name; may be empty
	bench.Experiment
}

// A Problem is what a workload asks of a strategy.
type Problem string

// The problems.
const (
	Even        Problem = "even"         // No key is hot, so a strategy should do no harm.
	HotKeys     Problem = "hot-keys"     // Some keys are hot, and a team could try to list them in advance.
	MovingKeys  Problem = "moving-keys"  // New keys become hot, which nobody could list in advance.
	Flood       Problem = "flood"        // One key exceeds the capacity of the whole group, and should delay no other.
	Growth      Problem = "growth"       // The topic grows from Experiment.PartitionsToday, and few keys should move.
	NoisyTenant Problem = "noisy-tenant" // One tenant overloads the group, and should delay no other.
)

// Results are comparable only while these numbers stay as they are. The scenarios in bench/results/workloads describe the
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

// Workloads returns the standard workloads. Each call returns new values, which the caller may change.
//
// They are named even, zipf, zipf-96, hot-user, moving, tenants, wikipedia, flood, growth and noisy. In each, 4 Java
// producers write for a minute, and each partition has one consumer. Unless its Description says otherwise, there are 12
// partitions, a consumer processes 1,000 records/s, and with a perfect balance the consumers would run at about 50%.
//
// Only the hot user, the bot and the editors are real keys. The figures of generated keys are medians over key names.
func Workloads() []Workload {
	synthetic := func(name string, problem Problem, t traffic.Traffic) Workload {
		t.Duration = time.Minute
		t.Users.Count = 100_000 // With far fewer, chance alone would unbalance the even workload.
		return standard(name, problem, &t)
	}
	zipf := traffic.Zipf{S: 0.99} // the default of YCSB
	zipfUsers := traffic.Traffic{Rate: rate, Users: traffic.Population{Distribution: zipf}}

	// Slower consumers give the same loads as more records would, and take an eighth of the time to simulate.
	wide := synthetic("zipf-96", HotKeys, zipfUsers)
	wide.Topic.Partitions = 96
	wide.Group.Service.Rate = consumerRate / 8

	// At a multiple of 12, every hash would move about as few keys as is possible.
	growth := synthetic("growth", Growth, zipfUsers)
	growth.PartitionsToday = partitions
	growth.Topic.Partitions = 18

	// The tenant has users on every partition, so it delays the others only if it overloads the whole group.
	noisy := synthetic("noisy", NoisyTenant, traffic.Traffic{
		Rate: rate, Tenants: traffic.Population{Count: 100, Distribution: traffic.HotSet{Keys: 1, Records: 60}},
	})
	noisy.Group.Service.Rate = 400

	edits, err := readWikipedia()
	if err != nil { // The trace is part of the program, so no caller can cause this.
		panic(fmt.Errorf("read the Wikipedia trace: %w", err))
	}
	edits.Speed = 24 * 60 // a day in a minute
	wikipedia := standard("wikipedia", HotKeys, edits)
	wikipedia.Group.Service.Rate = 150 // The replay peaks at 900 records/s, which is half of the capacity here too.

	all := []Workload{
		synthetic("even", Even, traffic.Traffic{Rate: rate}),
		synthetic("zipf", HotKeys, zipfUsers),
		wide,
		synthetic("hot-user", HotKeys, traffic.Traffic{Rate: rate - hotRate, Hot: []traffic.HotKey{{Key: "user-8831", Rate: hotRate}}}),
		// One key rises while another fades, so together they send about as much as the hot user.
		synthetic("moving", MovingKeys, traffic.Traffic{
			Rate: rate - hotRate, Trends: traffic.Trends{Every: 2 * peak, Duration: 3 * peak, Rate: hotRate},
		}),
		synthetic("tenants", HotKeys, traffic.Traffic{
			Rate: rate, Key: traffic.ByTenant, Tenants: traffic.Population{Count: 200, Distribution: zipf},
		}),
		wikipedia,
		flood(),
		growth,
		noisy,
	}
	for i, w := range all {
		all[i].Description = descriptions[w.Name]
	}
	return all
}

var descriptions = map[string]string{
	"even":     "100,000 users send equally often.",
	"zipf":     "The largest of 100,000 users sends 7.8% of the records, by Zipf's law.",
	"zipf-96":  "The records of zipf go to 96 partitions, whose consumers process 125 records/s each.",
	"hot-user": "One user sends 25% of the records, which is 1.5 times what a consumer can process.",
	"moving":   "Every 10 s, a new key becomes as hot as that of hot-user, and fades again.",
	"tenants":  "The key is one of 200 tenants, of which the largest sends 17% of the records.",
	"wikipedia": "A real day of Wikipedia edits is replayed in a minute, keyed by editor. " +
		"The hot keys change, and a consumer processes 150 records/s.",
	"flood":  "One bot sends enough for 20 consumers of 25 records/s, beside 2,000 users who take the 12 consumers to 50%.",
	"growth": "The topic of zipf grows from 12 to 18 partitions, with a consumer for each.",
	"noisy":  "The key is the user. One of 100 tenants takes the consumers, of 400 records/s each, from 50% to 125%.",
}

// flood returns a workload that no routing brings within the limit, so that only the delayed keys tell the strategies apart.
func flood() Workload {
	const (
		slowRate = 25            // records/s of a consumer; the run then has a ninth of the usual records
		botRate  = 20 * slowRate // The bot overloads all 12 consumers, even if it is spread evenly.
		users    = 2000          // Nearly all of so few send a record during the run.
	)
	w := standard("flood", Flood, &traffic.Traffic{
		Duration: time.Minute,
		Rate:     partitions * slowRate / 2,
		Users:    traffic.Population{Count: users},
		Hot:      []traffic.HotKey{{Key: "bot-a", Rate: botRate}},
	})
	w.Group.Service.Rate = slowRate
	return w
}

// standard returns a workload with the usual producers, topic and consumers.
func standard(name string, problem Problem, t *traffic.Traffic) Workload {
	t.Producers = producers
	return Workload{Name: name, Problem: problem, Experiment: bench.Experiment{
		Traffic: t,
		Topic:   partition.Topic{Partitions: partitions},
		Group:   bench.Group{Service: sim.Service{Rate: consumerRate}},
		Peak:    peak,
		Seed:    1,
	}}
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
