package reports_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/detect"
	"github.com/keyspread/keyspread/reports"
)

// set returns JSON with another value at a path such as results.0.cv.
func set(t *testing.T, text, path, value string) string {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var root any
	if err := decoder.Decode(&root); err != nil {
		t.Fatal(err)
	}
	steps := strings.Split(path, ".")
	at := root
	for i, step := range steps {
		last := i == len(steps)-1
		switch container := at.(type) {
		case map[string]any:
			if _, ok := container[step]; !ok {
				t.Fatalf("no %s of %s in %s", step, path, text)
			}
			if last {
				container[step] = json.RawMessage(value)
			}
			at = container[step]
		case []any:
			n, err := strconv.Atoi(step)
			if err != nil || n >= len(container) {
				t.Fatalf("no %s of %s in %s", step, path, text)
			}
			if last {
				container[n] = json.RawMessage(value)
			}
			at = container[n]
		default:
			t.Fatalf("no %s of %s in %s", step, path, text)
		}
	}
	changed, err := json.Marshal(root)
	if err != nil {
		t.Fatal(err)
	}
	return string(changed)
}

// TestImpossibleFigures sets one figure of a saved result of each kind to what it
// cannot be by its definition, or beside the others.
func TestImpossibleFigures(t *testing.T) {
	var keys partition.KeyTable
	keys.SetTenants([]string{"", "acme"})
	for i := range 40 {
		if _, err := keys.Add(fmt.Appendf(nil, "user-%d", i), int64(100+i*i), int64(1000+i), i%2); err != nil {
			t.Fatal(err)
		}
	}
	java, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	crc, err := partition.Lookup("librdkafka")
	if err != nil {
		t.Fatal(err)
	}
	json := func(write writer) string { return written(t, write, reports.JSON) }
	spread := func(counts ...int) string {
		some, err := placement.NewSpreader(&keys, java, partition.Raw).Spreads(context.Background(), counts, 1)
		if err != nil {
			t.Fatal(err)
		}
		return json(func(w io.Writer, f reports.Format) error { return reports.Spreads(w, f, some) })
	}
	var many []int
	for n := range 70 {
		many = append(many, n+2)
	}
	observed := json(func(w io.Writer, f reports.Format) error {
		return reports.Spreads(w, f, []*placement.Spread{placement.ObservedSpread(counted(50, 30, 20), placement.Records)})
	})
	churner, err := placement.NewChurner(&keys, partition.Side{Mapping: partition.Mapping{Client: java}, Partitions: 6}, partition.Mapping{Client: java})
	if err != nil {
		t.Fatal(err)
	}
	sweep, err := churner.Sweep(9, func() error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	churn := json(func(w io.Writer, f reports.Format) error {
		return reports.Churns(w, f, []*placement.Churn{churner.Churn(8)}, sweep)
	})
	group, err := placement.Assign(context.Background(), []placement.GroupTopic{placement.EvenTopic("t", 3)}, placement.Partitions, assignor.All(), []int{2})
	if err != nil {
		t.Fatal(err)
	}
	assign := json(func(w io.Writer, f reports.Format) error { return reports.Assignments(w, f, group) })
	contracts, err := contract.Parse(strings.NewReader("topic: t\nclient: java\npartitions: 6\nmaxImbalance: 3\nmaxKeyShare: 40 %\nallowedGrowth: [8]\nallowedClients: [librdkafka, franz-go]\n"), "c.yaml")
	if err != nil {
		t.Fatal(err)
	}
	check := json(func(w io.Writer, f reports.Format) error {
		return reports.Checks(w, f, []*contract.Verdict{contracts[0].Check(&keys, contract.Options{})})
	})
	detector := detect.New(nil, nil, nil)
	for i := range keys.Len() {
		p, _ := crc.Place(keys.Key(i), 9).Partition()
		if err := detector.Add(string(keys.Key(i)), false, p); err != nil {
			t.Fatal(err)
		}
	}
	detection := json(func(w io.Writer, f reports.Format) error { return reports.Detection(w, f, detector.Verdict()) })
	simulated := outcomeText(t, outcome(t, `{name: x, workload: {duration: 5s, rate: 200/s, users: {count: 20}}, topic: {partitions: [4]}, consumers: {members: 2, service: {rate: 400/s}}, strategies: [key-hash, two-choices]}`), reports.JSON)

	advice, err := plan.Advise(context.Background(), plan.Source{Keys: &keys, Client: java}, plan.Demand{By: placement.Records, Rate: 100, ConsumerRate: 50, Utilisation: 0.8, MaxPartitions: 24})
	if err != nil {
		t.Fatal(err)
	}
	planned := json(func(w io.Writer, f reports.Format) error { return reports.Plan(w, f, advice, false) })

	for name, text := range map[string]string{
		"plan": planned, "spread": spread(3), "sweep": spread(many...), "observed": observed, "churn": churn, "assign": assign, "check": check, "detect": detection, "result": simulated,
	} {
		if _, err := reports.Load(strings.NewReader(text), "x.json"); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	for _, row := range []struct{ text, path, value, want string }{
		{spread(3), "results.0.imbalance", "1.0", "imbalance is 1, but from load follows"},
		{spread(3), "results.0.imbalance", "4", "imbalance is 4: want 1 to 3"},
		{spread(3), "results.0.bytesImbalance", "1.5", "bytesImbalance is 1.5, but from load follows"},
		{spread(3), "results.0.bytesImbalance", "null", "bytesImbalance is null, but from load follows"},
		{spread(3), "results.0.cv", "9.3e18", "cv is 9.3e+18: want 0 to 1.41"},
		{spread(3), "results.0.cv", "0.5", "cv is 0.5, but from load follows"},
		{spread(3), "results.0.gini", "1e30", "gini is 1e+30: want 0 to 1"},
		{spread(3), "results.0.gini", "0.5", "gini is 0.5, but from load follows"},
		{spread(3), "results.0.entropy", "1e308", "entropy is 1e+308: want 0 to 1"},
		{spread(3), "results.0.pValue", "9e18", "pValue is 9e+18: want 0 to 1"},
		{spread(3), "results.0.pValue", "0.9999", "pValue is 0.9999, but from load follows"},
		{spread(3), "results.0.chiSquared", "5e5", "chiSquared is 500000, but from load follows"},
		{spread(3), "results.0.imbalancePValue", "7", "imbalancePValue is 7: want 0 to 1"},
		{spread(3), "results.0.imbalancePValue", "null", "imbalancePValue is null beside a placementTest"},
		{spread(3), "results.0.ceilingShare", "0.1", "ceilingShare is 0.1, but from imbalance follows"},
		{spread(3), "results.0.floor", "2.9", "floor is 2.9, above the imbalance"},
		{spread(3), "results.0.idle", "1", "idle is 1, but from load follows 0"},
		{spread(3), "results.0.keys", "41", "keys is 41, which is not what load and undecided add up to"},
		{spread(3), "results.0.bytes", "1", "bytes is 1, which"},
		{spread(3), "results.0.verdict", `"great"`, `verdict is "great", which this keyspread does not know`},
		{spread(3), "results.0.placementTest.keys", "-3", "placementTest.keys is -3: want 0 or more"},
		{spread(3), "results.0.placementTest.exactKeys", "41", "placementTest.exactKeys is 41: want up to 40"},
		{spread(3), "results.0.topKeys.0.share", "1.5", "topKeys[0].share is 1.5, but from records follows"},
		{spread(3), "results.0.hotKey.excessShare", "-1", "hotKey.excessShare is -1: want 0 or more"},
		{spread(3), "results.0.tenants.0.share", "2", "tenants[0].share is 2: want 0 to 1"},
		{spread(3), "results.0.tenants.0.partitions", "4", "tenants[0].partitions is 4: want up to 3"},
		{spread(12), "results.0.occupancy.keysMaxPValue", "2", "occupancy.keysMaxPValue is 2: want 0 to 1"},
		{spread(many...), "results.3.ceilingShare", "null", "results[3].ceilingShare is null, but imbalance is not"},
		{spread(many...), "results.3.gini", "0.9", "results[3].gini is 0.9: want 0 to 0.8"},
		{spread(many...), "results.3.imbalance", "null", "is null"},
		{observed, "results.0.imbalance", "1.1", "imbalance is 1.1, but from load follows 1.5"},
		{assign, "by", `"keys"`, `by is "keys", which this keyspread does not know`},
		{assign, "topics", "[]", "there are no topics or no assignments"},
		{assign, "topics.0.load.1", "-1", "topics[0].load[1] is -1: want 0 or more"},
		{assign, "assignments.1", "null", "assignments[1] is null"},
		{assign, "assignments.1.members", "[]", "assignments[1].members is empty"},
		{assign, "assignments.1.imbalance", "2.5", "assignments[1].imbalance is 2.5: want 1 to 2"},
		{assign, "assignments.1.idle", "3", "assignments[1].idle is 3: want up to 2"},
		{assign, "assignments.1.members.0.partitions.0.partition", "3", `assignments[1].members[0] has partition 3 of topic "t", which is not in topics`},
		{assign, "assignments.1.members.0.partitions.0.topic", `"u"`, `members[0] has partition 0 of topic "u", which is not in topics`},
		{churn, "changes.0.keysMovedShare", "2e9", "keysMovedShare is 2e+09, but from keysMoved and keys follows"},
		{churn, "changes.0.expectedShare", "1.5", "expectedShare is 1.5: want 0 to 1"},
		{churn, "changes.0.optimumShare", "-0.5", "optimumShare is -0.5: want 0 to 1"},
		{churn, "changes.0.bytesMoved", "999999999", "bytesMoved is 999999999: want up to"},
		{churn, "changes.0.tenantsTouched", "3", "tenantsTouched is 3: want up to 1"},
		{churn, "changes.0.topMoved.0.share", "0.9", "topMoved[0].share is 0.9, but from records follows"},
		{churn, "sweep.counts.0.keysMoved", "99", "counts[0].keysMoved is 99: want up to 40"},
		{churn, "sweep.counts.0.recordsMovedShare", "1.5", "counts[0].recordsMovedShare is 1.5, but"},
		{churn, "sweep.counts.0.partitions", "0", "counts[0].partitions is 0: want 1 to"},
		{check, "verdicts.0.growth.0.keysMovedShare", "2e9", "growth[0].keysMovedShare is 2e+09: want 0 to 1"},
		{check, "verdicts.0.growth.0.imbalance", "0", "growth[0].imbalance is 0: want 1 to 8"},
		{check, "verdicts.0.records", "0", "records is 0 of 40 keys, each of which has some"},
		{check, "verdicts.0.clients", "[{}]", "clients[0].client is missing"},
		{check, "verdicts.0.clients.0.share", "0.5", "clients[0].share is 0.5, but from alike and keys follows"},
		{check, "verdicts.0.clients.1.first", `{"key": "a"}`, "clients[1].first does not match alike and keys"},
		{check, "verdicts.0.rules.0.observed", "2.9e9", "rules[0].observed is 2.9e+09: want 1 to 6"},
		{check, "verdicts.0.rules.0.observed", "4", "rules[0].passed is true, but observed is 4 and limit 3"},
		{check, "verdicts.0.rules.1.observed", "1.5", "rules[1].observed is 1.5: want 0 to 1"},
		{planned, "parameters.rate", "-1", "parameters: plan: rate is -1: want a number of at least 1e-06"},
		{planned, "parameters.by", `"keys"`, `parameters: plan: rates by "keys": want records or bytes`},
		{planned, "need.rate", "0", "need.rate is 0, but from parameters follows 100"},
		{planned, "plans.0.similarKeys", "-2", "plans[0].similarKeys is -2: want 0 to 1"},
		{detection, "scores.0.share", "0.5", "scores[0].share is 0.5, but from match and keys follows"},
		{detection, "scores.0.chance", "2", "scores[0].chance is 2: want 0 to 1"},
		{detection, "scores.0.match", "99", "scores[0].match is 99: want up to 40"},
		{detection, "scores.0.log10P", "3", "scores[0].log10P is 3: want 0 or less"},
		{simulated, "results.0.imbalance", "1.0", "results[0].imbalance is 1, but from load follows"},
		{simulated, "results.0.windowImbalanceP99", "0.5", "windowImbalanceP99 is 0.5: want 1 to 4"},
		{simulated, "results.0.windowImbalanceP50", "null", "windowImbalanceP50 is null, but imbalance is not"},
		{simulated, "results.0.utilisationMax", "-3", "utilisationMax is -3"},
		{simulated, "results.0.orderedKeyShare", "1.1", "orderedKeyShare is 1.1: want 0 to 1"},
		{simulated, "results.0.records", "7", "results[0].records is 7, which is not what load adds up to"},
		{simulated, "results.1.reorderedRecords", "99999", "results[1].reorderedRecords is 99999: want up to"},
		{simulated, "results.0.windows.0.slot", "4", "windows[0].slot is 4: want up to 3"},
		{simulated, "results.0.windows.0.imbalance", "5", "windows[0].imbalance is 5: want 1 to 4"},
	} {
		_, err := reports.Load(strings.NewReader(set(t, row.text, row.path, row.value)), "x.json")
		if err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s set to %s: %v, want %s", row.path, row.value, err, row.want)
		}
	}
}

// TestLoadProfileErrors asserts that report refuses what readers of keys refuse.
func TestLoadProfileErrors(t *testing.T) {
	p, _, err := ingest.ReadProfile(strings.NewReader("key,count\nuser-1,5\nuser-2,7\nuser-3,1\n"), "keys.csv", ingest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	murmur2, err := partition.HashNamed("murmur2", partition.Raw)
	if err != nil {
		t.Fatal(err)
	}
	name := func(s string) string { return "x-" + s }
	redacted, _, err := p.Redact(profile.Redaction{Hashes: []partition.Hash{murmur2}, Key: name, Tenant: name})
	if err != nil {
		t.Fatal(err)
	}
	saved := func(p *profile.Profile, top int) string {
		file, err := p.File(top)
		if err != nil {
			t.Fatal(err)
		}
		return written(t, func(w io.Writer, f reports.Format) error { return reports.Profile(w, f, file) }, reports.JSON)
	}
	open, hidden := saved(p, 2), saved(redacted, 0)
	for _, row := range []struct{ text, path, value string }{
		{open, "block", "null"}, {open, "block", `"AAAA"`}, {open, "blockBytes", "1"}, {open, "checksum", `""`}, {open, "checksum", "null"},
		{open, "recordsError", "2"}, {open, "topKeys.0.key", `"forged"`}, {open, "topKeys.0.share", "0.1"}, {open, "basis", `"guessed"`},
		{open, "sources.0.name", `"other.csv"`}, {open, "sources.0.records", "14"}, {open, "tail.recordsMax", "0"},
		{hidden, "redacted", "null"}, {hidden, "redacted.size", "0"}, {hidden, "redacted.hashes.0.name", `"crc32"`}, {hidden, "redacted.secret", `"x"`},
	} {
		text := set(t, row.text, row.path, row.value)
		_, err := reports.Load(strings.NewReader(text), "x.json")
		_, _, keysErr := ingest.Read(bytes.NewReader([]byte(text)), "x.json", ingest.Options{})
		if err == nil || keysErr == nil || !strings.Contains(err.Error(), "make it again with keyspread merge") {
			t.Errorf("%s set to %s: report %v, readers of keys %v", row.path, row.value, err, keysErr)
		}
	}
}
