package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/poll"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// The topic has 6 partitions, and partition p gets p+1 of every 21 records. At 2,100 records/s, that is (p+1) × 10% of a
// consumer. No even assignment to 3 consumers gives one of them more than 110%.
func TestTodaysLoadIsThatOfTheLiveAssignment(t *testing.T) {
	t.Parallel()
	for _, c := range testmode.FirstIfQuick([]struct {
		name     string
		balancer fixedBalancer
		want     float64
	}{
		{"custom assignor", fixedBalancer{protocol: "custom", owned: [][]int32{{1}, {0, 3, 4, 5}, {2}}}, 1.6},
		{"called range", fixedBalancer{protocol: "range", owned: [][]int32{{1}, {0, 3, 4, 5}, {2}}}, 1.6},
		{"called sticky", fixedBalancer{protocol: "sticky", owned: [][]int32{{1}, {0, 3, 4, 5}, {2}}}, 1.6},
		{"idle member", fixedBalancer{protocol: "custom", owned: [][]int32{{0, 1}, {2, 3, 4, 5}, {}}}, 1.8},
		{"a member for each partition", fixedBalancer{protocol: "custom", owned: [][]int32{{0}, {1}, {2}, {3, 4, 5}, {}, {}}}, 1.5},
		{"more members than partitions", fixedBalancer{protocol: "custom", owned: [][]int32{{0}, {1}, {2}, {3, 4, 5}, {}, {}, {}}}, 1.5},
		{"better than range", fixedBalancer{protocol: "custom", owned: [][]int32{{0, 1, 3}, {2, 4}, {5}}}, 0.8},
	}) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			topic := startUnevenGroup(t, c.balancer)
			keyspread := func(args ...string) []byte {
				var out, stderr strings.Builder
				args = append(args, topic, "--group", "billing", "--observe", "0s", "--rate", "2100/s", "--format", "json")
				code := runQuickly(t.Context(), args, nil, &out, &stderr)
				assert.Assert(t, code == exitOK || code == exitCheckFailed, "%v: %s", args, &stderr)
				return []byte(out.String())
			}
			isLive := func(utilisation float64) bool { return scalar.EqualWithinAbs(utilisation, c.want, 0.01) }

			type option struct {
				Choice      string
				Utilisation float64
			}
			var advice struct{ Plans []option }
			saved := keyspread("plan", "--consumer-rate", "1000/s")
			assert.NilError(t, json.Unmarshal(saved, &advice))
			today := slices.IndexFunc(advice.Plans, func(o option) bool { return o.Choice == "today" })
			assert.Assert(t, today >= 0, "%+v", advice.Plans)
			assert.Check(t, isLive(advice.Plans[today].Utilisation), "plan: %+v, want %v", advice.Plans[today], c.want)

			if len(c.balancer.owned) >= 6 {
				assert.Check(t, advice.Plans[0].Choice == "consumers" && strings.Contains(string(saved), "Restart them with the range assignor"), "%+v", advice.Plans)
			}

			// With faster consumers, the saved plan keeps the topic as it is.
			saved = keyspread("plan", "--consumer-rate", "5000/s")
			for name, content := range map[string][]byte{"plan.json": saved, "orders.yaml": []byte("topic: orders\nclient: java\npartitions: 6\n")} {
				path := filepath.Join(t.TempDir(), name)
				assert.NilError(t, os.WriteFile(path, content, 0o600))
				type rule struct {
					Rule     string
					Observed float64
					Passed   bool
				}
				var result struct{ Verdicts []struct{ Rules []rule } }
				output := keyspread("check", path, "--consumer-rate", "1000/s")
				assert.NilError(t, json.Unmarshal(output, &result))
				rules := result.Verdicts[0].Rules
				i := slices.IndexFunc(rules, func(r rule) bool { return r.Rule == "utilisation" })
				assert.Assert(t, i >= 0, "check %s: %+v", name, rules)
				assert.Check(t, isLive(rules[i].Observed), "check %s: %+v, want %v", name, rules[i], c.want)
				assert.Check(t, c.want < 1 || !rules[i].Passed, "check %s passes an overloaded group", name)
			}
		})
	}
}

// startUnevenGroup returns the address of the topic orders, once the group billing has the balancer's assignment.
func startUnevenGroup(t *testing.T, balancer fixedBalancer) string {
	const partitions, seconds = 6, 180
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "orders"))
	t.Cleanup(cluster.Close)
	brokers := kgo.SeedBrokers(cluster.ListenAddrs()...)
	producer, err := kgo.NewClient(brokers, kgo.DefaultProduceTopic("orders"))
	assert.NilError(t, err)
	defer producer.Close()
	var records []*kgo.Record
	hash, start, next := kgo.StickyKeyPartitioner(nil).ForTopic("orders"), time.Now().Add(-seconds*time.Second), 0
	for second := range seconds {
		for p := range partitions {
			for missing := p + 1; missing > 0; next++ {
				r := &kgo.Record{Key: fmt.Append(nil, next), Timestamp: start.Add(time.Duration(second) * time.Second)}
				if hash.Partition(r, partitions) == p {
					records = append(records, r)
					missing--
				}
			}
		}
	}
	assert.NilError(t, producer.ProduceSync(t.Context(), records...).FirstErr())

	balancer.GroupBalancer = kgo.RangeBalancer()
	for range balancer.owned {
		member, err := kgo.NewClient(brokers, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.Balancers(balancer),
			kgo.DisableAutoCommit(), kgo.HeartbeatInterval(100*time.Millisecond))
		assert.NilError(t, err)
		t.Cleanup(member.Close)
	}
	poll.WaitOn(t, func(poll.LogT) poll.Result {
		groups, err := kadm.NewClient(producer).DescribeGroups(t.Context(), "billing")
		if g := groups["billing"]; g.State != "Stable" || len(g.Members) < len(balancer.owned) {
			return poll.Continue("the group is %q with %d members: %v", g.State, len(g.Members), err)
		}
		return poll.Success()
	}, poll.WithTimeout(time.Minute))
	return "kafka://" + cluster.ListenAddrs()[0] + "/orders"
}

// A fixedBalancer gives the i-th member of a group the i-th list of partitions.
type fixedBalancer struct {
	kgo.GroupBalancer // encodes the messages
	protocol          string
	owned             [][]int32
}

func (f fixedBalancer) ProtocolName() string { return f.protocol }

func (f fixedBalancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	b, err := kgo.NewConsumerBalancer(f, members)
	if err != nil {
		return nil, nil, err
	}
	return b, b.MemberTopics(), nil
}

func (f fixedBalancer) Balance(b *kgo.ConsumerBalancer, _ map[string]int32) kgo.IntoSyncAssignment {
	assignment := b.NewPlan()
	for i := range b.Members() {
		member, _ := b.MemberAt(i)
		assignment.AddPartitions(member, "orders", slices.Clone(f.owned[i]))
	}
	return assignment
}
