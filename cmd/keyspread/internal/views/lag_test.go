package views

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/partition"
)

func TestLagOfATopicWithoutKeys(t *testing.T) {
	d := Lag(&Unplanned{
		Topic: "logs", Unkeyed: &plan.Demand{Partitions: 6, Consumers: 3, ConsumerRate: 98.5},
		Groups: Groups{Active: []*Group{{Group: &lag.Group{Name: "g", ArrivalRate: 420.3}}}},
	})
	assert.Check(t, cmp.Contains(d.Summary[1], "plan --topic logs -p 6 --consumers 3 --rate 420/s --consumer-rate 98.5/s"))
}

func TestLagStartsWithTheCause(t *testing.T) {
	member := func(arrivalRate, rate float64, behind bool) *lag.Member {
		return &lag.Member{
			ID:   partition.MemberName("app-2-0f1e2d3c-aaaa-bbbb-cccc-0123456789ab"),
			Host: partition.MemberName("10.0.0.7"), Lag: 6000, ArrivalRate: arrivalRate, Rate: rate,
			Behind: behind, Busy: behind && rate > 0,
		}
	}
	for _, c := range []struct {
		member *lag.Member
		cause  lag.Cause
		want   string
	}{
		{member(50, 50, false), lag.Cause{}, "Group g keeps up, with 1 member."},
		{member(50, 150, true), lag.Cause{}, "will catch up in about 60 s."},
		{member(50, 0, true), lag.Cause{}, "commits too rarely to show why. Try --observe 3m."},
		{member(150, 100, true), lag.Cause{Kind: lag.TooFewConsumers}, "receives 150/s and processes 100/s."},
		{member(0, 100, true), lag.Cause{Kind: lag.TooFewConsumers}, "It will catch up by itself in about 60 s"},
		{
			member(50, 20, true), lag.Cause{Kind: lag.SlowMember, PeerRate: 90},
			"member app-2-0f1e2d3c (10.0.0.7) is slow: it processes 20/s, and others reach 90/s. More partitions will not help.",
		},
		{
			member(50, 0, true), lag.Cause{Kind: lag.StuckPartition, Partitions: []int{3}, Offset: 17, Seconds: 120},
			"partition 3 is stuck: it has stayed at offset 17 for 2 min",
		},
		{
			member(0, 100, true), lag.Cause{Kind: lag.HotKey, Partitions: []int{1}, Key: partition.KeyName("bot"), KeyShare: 0.7},
			"bot, on partition 1, is 70.0% of the backlog",
		},
	} {
		g := &lag.Group{Name: "g", WatchedSeconds: 150, Lag: 6000, Members: []*lag.Member{c.member}, ConsumerRateAtLeast: 50}
		if c.cause.Kind != "" {
			c.cause.Member = c.member
			g.Causes = []lag.Cause{c.cause}
		}
		d := Lag(&Unplanned{Groups: Groups{Active: []*Group{{Group: g}}}})
		assert.Check(t, cmp.Contains(d.Summary[0], c.want))
		assert.Check(t, strings.Contains(d.Summary[1], "at least 50/s") && strings.Contains(d.Summary[1], "--consumer-rate"))
	}
}
