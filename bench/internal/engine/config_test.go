package engine

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

func TestConfigErrors(t *testing.T) {
	valid := func() Config {
		return Config{Layout: routers.Layout{{Partitions: 4}}, Members: 2, Service: sim.Service{Rate: 1000}, Duration: 1000}
	}
	if c := valid(); c.check() != nil {
		t.Fatal(c.check())
	}
	for _, row := range []struct {
		want   string
		modify func(*Config)
	}{
		{"Duration: 0 ns", func(c *Config) { c.Duration = 0 }},
		{"Members: 0", func(c *Config) { c.Members = 0 }},
		{"Layout: the layout has no partitions", func(c *Config) { c.Layout = nil }},
		{"Layout[1]: invalid topic with 0 partitions", func(c *Config) { c.Layout = append(c.Layout, routers.Destination{}) }},
		{"1048577 consumers in total", func(c *Config) {
			c.Members = 1
			c.Layout = append(c.Layout, routers.Destination{Partitions: 1, Consumers: maxMembers / 2},
				routers.Destination{Partitions: 1, Consumers: maxMembers / 2})
		}},
		{"Resizes[0].At", func(c *Config) { c.Resizes = []sim.Resize{{At: 0, Layout: c.Layout}} }},
		{"shrinks from 4 to 3", func(c *Config) { c.Resizes = []sim.Resize{{At: 5, Layout: routers.Layout{{Partitions: 3}}}} }},
		{"topics cannot change (0, was 1)", func(c *Config) { c.Resizes = []sim.Resize{{At: 5}} }},
		{"consumer count of topic 0 cannot change (1, was 0)", func(c *Config) {
			c.Resizes = []sim.Resize{{At: 5, Layout: routers.Layout{{Partitions: 4, Consumers: 1}}}}
		}},
		{"Speeds[0].Member: 2", func(c *Config) { c.Speeds = []sim.SpeedChange{{Member: 2, Factor: 1}} }},
		{"Speeds[0].Factor: 0", func(c *Config) { c.Speeds = []sim.SpeedChange{{}} }},
		{"Speeds[0].Factor: NaN", func(c *Config) { c.Speeds = []sim.SpeedChange{{Factor: math.NaN()}} }},
		{"Speeds[0].At", func(c *Config) { c.Speeds = []sim.SpeedChange{{At: -1, Factor: 1}} }},
		{"Stops[0].Member: -1", func(c *Config) { c.Stops = []sim.Stop{{Member: -1, To: 1}} }},
		{"never restarts", func(c *Config) { c.Stops = []sim.Stop{{From: 5}} }},
		{"Stops[0].To: 4 ns must be after 5", func(c *Config) { c.Stops = []sim.Stop{{From: 5, To: 4}} }},
		{"Stops[0].SessionTimeout", func(c *Config) { c.Stops = []sim.Stop{{From: 5, To: 6, SessionTimeout: -1}} }},
		{"already stopped", func(c *Config) { c.Stops = []sim.Stop{{From: 5, To: 8}, {From: 8, To: 9}} }},
		{"Service.Rate: 0", func(c *Config) { c.Service.Rate = 0 }},
		{"Service.Rate: NaN", func(c *Config) { c.Service.Rate = math.NaN() }},
		{"exceeds the limit of 1e7", func(c *Config) { c.Service.Rate = 2e7 }},
		{"minimum of 1000", func(c *Config) { c.Service = sim.Service{Rate: 10, PerByte: true} }},
		{"Service.Distribution: 7", func(c *Config) { c.Service.Distribution = 7 }},
		{"require the FromQuantiles distribution", func(c *Config) {
			c.Service.Quantiles = []sim.Quantile{
				{Share: 1, Time: 1},
			}
		}},
		{"remove the rate", func(c *Config) { c.Service.Distribution = sim.FromQuantiles }},
		{"Quantiles: at least one", func(c *Config) { c.Service = sim.Service{Distribution: sim.FromQuantiles} }},
		{
			"the last share is 0.5", func(c *Config) {
				c.Service = sim.Service{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{{Share: .5, Time: 9}}}
			},
		},
		{"above the previous share, 0.5", func(c *Config) {
			c.Service = sim.Service{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{
				{Share: .5, Time: 9}, {Share: .5, Time: 10}, {Share: 1, Time: 20},
			}}
		}},
		{"Quantiles[1].Time: 8 ns", func(c *Config) {
			c.Service = sim.Service{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{
				{Share: .5, Time: 9}, {Share: 1, Time: 8},
			}}
		}},
		{
			"at least 1 ns", func(c *Config) {
				c.Service = sim.Service{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{{Share: 1, Time: 0}}}
			},
		},
		{"no consumer is left", func(c *Config) {
			c.Stops = []sim.Stop{{Member: 0, From: 1, Rebalance: true}, {Member: 1, From: 1, Rebalance: true}}
		}},
		{"returned 1 owners", func(c *Config) {
			c.Assignor = func(routers.Layout, int, []bool) []int32 { return []int32{0} }
		}},
		{"not in its group", func(c *Config) {
			c.Assignor = func(routers.Layout, int, []bool) []int32 { return []int32{0, 1, 2, 0} }
		}},
	} {
		c := valid()
		row.modify(&c)
		_, err := New(c)
		var wrong *finding.FieldError
		if err == nil || !errors.As(err, &wrong) || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%v, want an error with %q", err, row.want)
		}
	}
}

func TestTimeOverflow(t *testing.T) {
	s, err := New(Config{Layout: routers.Layout{{Partitions: 1}}, Members: 1, Service: sim.Service{Rate: 1e-4, Distribution: sim.Constant},
		Duration: 1000,
		Speeds:   []sim.SpeedChange{{Factor: 1e-6}}})
	if err != nil {
		t.Fatal(err)
	}
	b := routers.Batch{Time: make([]int64, 1000), Key: make([]int32, 1000)}
	s.Push(&b, make([]int32, 1000))
	if err := s.Finish(); !errors.Is(err, errTimeOverflow) {
		t.Errorf("got %v, want errTimeOverflow", err)
	}
}

// The second topic has its own group; the other two share the main group.
func TestRoundRobin(t *testing.T) {
	l := routers.Layout{{Partitions: 3}, {Partitions: 2, Consumers: 2}, {Partitions: 2}}
	for _, row := range []struct {
		present []bool
		want    []int32
	}{
		{[]bool{true, true, true, true}, []int32{0, 1, 0, 2, 3, 1, 0}},
		{[]bool{false, true, true, false}, []int32{1, 1, 1, 2, 2, 1, 1}},
		{[]bool{false, false, true, true}, []int32{-1, -1, -1, 2, 3, -1, -1}},
	} {
		got := RoundRobin(l, 2, row.present)
		for i := range row.want {
			if got[i] != row.want[i] {
				t.Errorf("present %v: %v, want %v", row.present, got, row.want)
				break
			}
		}
	}
}
