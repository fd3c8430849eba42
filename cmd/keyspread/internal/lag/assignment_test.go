package lag_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/partition/assignor"
)

// assigned returns two tables, 10 minutes apart, of members that can process 1,000 records per second. The topics are a, b and
// so on, and each has the member of every partition. Every partition of a topic receives the same rate.
func assigned(members int, rates []float64, topics ...[]int) *lag.History {
	h := &lag.History{Name: "g", Saved: true}
	list, loads := make([]lag.Assignment, members), make([]float64, members)
	for topic, owners := range topics {
		for number, owner := range owners {
			list[owner].Partitions = append(list[owner].Partitions, len(h.Partitions))
			loads[owner] += rates[topic]
			h.Partitions = append(h.Partitions, lag.TopicPartition{Topic: string(rune('a' + topic)), Partition: number})
		}
	}
	for i := range list {
		list[i].ID = fmt.Sprint("member-", i)
	}
	for _, seconds := range []float64{3600, 4200} {
		s := lag.Sample{Time: time.Unix(int64(seconds), 0), Members: list}
		for topic, owners := range topics {
			for _, owner := range owners {
				end := rates[topic] * seconds
				s.End = append(s.End, int64(end))
				s.Committed = append(s.Committed, int64(end*min(1, 1000/loads[owner])))
			}
		}
		h.Samples = append(h.Samples, s)
	}
	return h
}

func TestUnevenAssignment(t *testing.T) {
	const roundRobin, uniform = "RoundRobinAssignor", "group.remote.assignor=uniform"
	smallTopics := slices.Repeat([][]int{{0, 0, 1, 2}}, 6) // The range assignor gives three members 12, 6 and 6 partitions.
	reported := func(a assignor.Assignor) *lag.History {
		h := assigned(3, each(6, 100), smallTopics...)
		h.Assignor = a
		return h
	}
	streams := reported("")
	streams.Streams = true
	unsubscribed := assigned(4, each(2, 600), []int{0, 1}, []int{0, 1})
	unsubscribed.Samples[1].Members[2].Topics = []string{"c"}
	unsubscribed.Samples[1].Members[3].Topics = []string{"c"}
	for name, c := range map[string]struct {
		*lag.History
		even    float64 // 0 if the assignment is not the cause
		setting string
	}{
		"one topic":                {assigned(3, each(1, 300), []int{0, 0, 0, 0, 1, 2}), 0.6, ""},
		"range":                    {reported(""), 0.8, roundRobin},
		"range on the broker":      {reported(assignor.ServerRange), 0.8, uniform},
		"another assignor":         {reported(assignor.Sticky), 0.8, ""},
		"range with idle members":  {assigned(4, each(2, 600), []int{0, 1}, []int{0, 1}), 0.6, roundRobin},
		"range in another order":   {assigned(4, each(3, 400), []int{3, 1, 0, 2}, []int{3, 1}, []int{3, 1}), 0.8, roundRobin},
		"not the range pattern":    {assigned(3, each(6, 100), slices.Repeat([][]int{{0, 1, 0, 2}}, 6)...), 0.8, ""},
		"range, with quiet topics": {assigned(4, []float64{600, 10, 600, 10}, slices.Repeat([][]int{{0, 1}}, 4)...), 0.61, roundRobin},
		"even totals":              {assigned(2, []float64{400, 10}, []int{0, 0, 0, 1}, []int{0, 1, 1, 1}), 0.82, ""},

		"too few in any case":         {assigned(3, each(1, 550), []int{0, 0, 0, 0, 1, 2}), 0, ""},
		"range, and too few":          {assigned(3, each(6, 180), smallTopics...), 0, roundRobin},
		"range, and unlisted members": {assigned(2, each(3, 400), []int{0, 1}, []int{0, 1}, []int{0, 1}), 0, roundRobin},
		"as even as it can be":        {assigned(3, each(1, 600), []int{0, 0, 1, 2}), 0, ""},
		"members of other topic":      {assigned(4, []float64{400, 10}, []int{0, 0, 0, 1, 1, 1}, []int{2, 3}), 0, ""},
		"other subscriptions":         {unsubscribed, 0, ""},
		"Kafka Streams":               {streams, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := c.Diagnose()
			checkScreen(t, g)
			assert.Equal(t, g.Status, lag.Behind)
			assert.Equal(t, slices.Contains(kinds(g), lag.UnevenAssignment), c.even > 0, "%v", kinds(g))
			assert.Check(t, scalar.EqualWithinAbs(g.Causes[0].EvenUtilisation, c.even, 0.01), g.Causes[0].EvenUtilisation)
			text := strings.Join(g.Summary(), " ")
			assert.Equal(t, strings.Contains(text, "range assignor"), c.setting != "", text)
			assert.Check(t, strings.Contains(text, c.setting), text)
		})
	}
}

// TestKafkaAssignorSetting in package lagcmd gives these settings to the real clients.
func TestAssignorSettingIsForTheClient(t *testing.T) {
	const (
		java = "partition.assignment.strategy=org.apache.kafka.clients.consumer.RoundRobinAssignor," +
			"org.apache.kafka.clients.consumer.RangeAssignor"
		librdkafka = "partition.assignment.strategy=roundrobin,range"
		franzGo    = "kgo.Balancers(kgo.RoundRobinBalancer(),"
		uniform    = "group.remote.assignor=uniform"
	)
	setting := regexp.MustCompile(`(partition\.assignment\.strategy=|group\.remote\.assignor=|kgo\.Balancers)\S+`)
	for _, c := range []struct {
		clientIDs string // of the three members
		assignor  assignor.Assignor
		want      []string
	}{
		{"consumer-g-1 consumer-g-2 consumer-g-1", assignor.Range, []string{java}},
		{"rdkafka rdkafka rdkafka", assignor.Range, []string{librdkafka}},
		{"kgo kgo kgo", assignor.Range, []string{franzGo}},
		{"rdkafka consumer-g-1 rdkafka", assignor.Range, []string{java, librdkafka}},
		{"kgo kgo billing", assignor.Range, []string{java, librdkafka, franzGo}},
		{"w0 w1 w2", assignor.Range, []string{java, librdkafka}},
		{"w0 w1 w2", "", []string{java, librdkafka, uniform}},
		{"rdkafka rdkafka rdkafka", assignor.ServerRange, []string{uniform}},
	} {
		for _, rate := range []float64{100, 180} { // At the higher rate, the members are also too few.
			h := assigned(3, each(6, rate), slices.Repeat([][]int{{0, 0, 1, 2}}, 6)...)
			h.Assignor = c.assignor
			for i, id := range strings.Fields(c.clientIDs) {
				h.Samples[0].Members[i].ID = fmt.Sprint(id, "-0f8fad5b-d9cb-469f-a165-70867728950", i)
			}
			g := h.Diagnose()
			checkScreen(t, g)
			assert.DeepEqual(t, setting.FindAllString(g.Remedy(g.Causes[0]), -1), c.want)
		}
	}
}

func TestRangeOfKafkaGo(t *testing.T) {
	const kafkaGo, uuid = "app@host-%d (github.com/segmentio/kafka-go)", "-0f8fad5b-d9cb-469f-a165-708677289501"
	for name, c := range map[string]struct {
		clientID string
		owners   []int // Java's range assignor gives 0, 0, 1, 2, 3.
		want     assignor.Assignor
	}{
		"sorted by the broker": {kafkaGo, []int{0, 1, 2, 3, 3}, assignor.Range},
		"not sorted":           {kafkaGo, []int{3, 1, 0, 3, 2}, assignor.Range},
		"other counts":         {kafkaGo, []int{0, 1, 2, 3, 3, 3}, ""},
		"another library":      {"consumer-g-%d", []int{0, 1, 2, 3, 3}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := assigned(4, each(6, 500/float64(len(c.owners))), slices.Repeat([][]int{c.owners}, 6)...)
			for i := range 4 {
				h.Samples[1].Members[i].ID = fmt.Sprintf(c.clientID, i) + uuid
			}
			g := h.Diagnose()
			checkScreen(t, g)
			assert.Equal(t, g.Causes[0].Kind, lag.UnevenAssignment)
			assert.Equal(t, g.Causes[0].Assignor, c.want)
			text := strings.Join(g.Summary(), " ")
			assert.Equal(t, strings.Contains(text, "a group of its own"), c.want != "", text)
		})
	}
}
