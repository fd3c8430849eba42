package sim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/partition"
)

// A phase is a period with a constant layout, membership and assignment.
type phase struct {
	from    int64
	present []bool  // group membership by member
	owner   []int32 // member by final slot; -1 if unassigned or not yet created
	slot    []int32 // maps this phase's slots to final slots; nil if they are equal
}

// phases divides the run at every resize, rebalance and assignor change.
func (c *Config) phases() ([]phase, error) {
	count := totalMembers(c.Layout, c.Members)
	times := []int64{0}
	for _, g := range c.Resizes {
		times = append(times, g.At)
	}
	for _, r := range c.AssignorChanges {
		times = append(times, r.At)
	}
	for _, s := range c.Stops {
		if leave, back, away := s.absence(); away {
			times = append(times, leave)
			if back != math.MaxInt64 {
				times = append(times, back)
			}
		}
	}
	slices.Sort(times)
	times = slices.Compact(times)

	last := c.layoutAt(math.MaxInt64)
	var all []phase
	for _, t := range times {
		p := phase{from: t, present: make([]bool, count)}
		for m := range p.present {
			p.present[m] = true
		}
		for _, s := range c.Stops {
			if leave, back, away := s.absence(); away && leave <= t && t < back {
				p.present[s.Member] = false
			}
		}
		if err := c.assign(&p, c.layoutAt(t), last); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	for slot, m := range all[len(all)-1].owner {
		if m < 0 {
			topic, partition := last.At(slot)
			return nil, configErrorf("Stops", "no consumer is left to read partition %d of topic %d", partition, topic)
		}
	}
	return all, nil
}

// absence returns the period in which a stopped member is out of the group.
func (s *Stop) absence() (leave, back int64, away bool) {
	leave, back = s.From+s.SessionTimeout, s.To
	if back == 0 {
		back = math.MaxInt64
	}
	return leave, back, s.Rebalance && leave < back
}

func (c *Config) layoutAt(t int64) partition.Layout {
	l := c.Layout
	for _, g := range c.Resizes {
		if g.At <= t {
			l = g.Layout
		}
	}
	return l
}

// assign sets p.owner and p.slot, given the phase's layout l and the final layout.
func (c *Config) assign(p *phase, l, last partition.Layout) error {
	owners := c.Assignor
	for _, r := range c.AssignorChanges {
		if r.At <= p.from {
			owners = r.Assignor
		}
	}
	if owners == nil {
		owners = RoundRobin
	}
	owned := owners(l, c.Members, p.present)
	if len(owned) != l.Slots() {
		return configErrorf("Assignor", "the assignor returned %d owners for %d slots", len(owned), l.Slots())
	}
	p.owner = make([]int32, last.Slots())
	for slot := range p.owner {
		p.owner[slot] = -1
	}
	p.slot = make([]int32, 0, len(owned))
	same, start, nextMember := true, 0, c.Members
	for i, t := range l {
		low, high := 0, c.Members // range of members eligible for this topic
		if i > 0 && t.Members > 0 {
			low, high = nextMember, nextMember+t.Members
			nextMember = high
		}
		for n := range t.Partitions {
			from := len(p.slot)
			to := start + n
			same = same && from == to
			m := owned[from]
			if m >= 0 && (int(m) < low || int(m) >= high || !p.present[m]) {
				return configErrorf("Assignor", "slot %d is assigned to member %d, which is not in its group", from, m)
			}
			p.owner[to] = m
			p.slot = append(p.slot, int32(to))
		}
		start += last[i].Partitions
	}
	if same {
		p.slot = nil
	}
	return nil
}

// A speedInterval is a period in which a member's speed is constant.
type speedInterval struct {
	from  int64
	speed uint64 // millionths of the normal speed; 0 while stopped
}

// speeds returns each member's speed intervals. Each list starts at time 0 and ends with a
// sentinel at math.MaxInt64.
func (c *Config) speeds() [][]speedInterval {
	all := make([][]speedInterval, totalMembers(c.Layout, c.Members))
	for m := range all {
		all[m] = c.speedsOf(m)
	}
	return all
}

func (c *Config) speedsOf(member int) []speedInterval {
	factors := []speedInterval{{0, speedUnit}}
	for _, s := range c.Speeds {
		if s.Member == member {
			factors = append(factors, speedInterval{s.At, uint64(math.Round(s.Factor * speedUnit))})
		}
	}
	slices.SortStableFunc(factors, func(a, b speedInterval) int { return cmp.Compare(a.from, b.from) })
	speedAt := func(t int64) uint64 {
		for _, s := range c.Stops {
			if s.Member == member && s.From <= t && (s.To == 0 || t < s.To) {
				return 0
			}
		}
		return factors[sort.Search(len(factors), func(i int) bool { return factors[i].from > t })-1].speed
	}
	var times []int64
	for _, f := range factors {
		times = append(times, f.from)
	}
	for _, s := range c.Stops {
		if s.Member == member {
			times = append(times, s.From)
			if s.To != 0 {
				times = append(times, s.To)
			}
		}
	}
	slices.Sort(times)
	var all []speedInterval
	for _, t := range slices.Compact(times) {
		if speed := speedAt(t); len(all) == 0 || speed != all[len(all)-1].speed {
			all = append(all, speedInterval{t, speed})
		}
	}
	return append(all, speedInterval{math.MaxInt64, 0})
}

// schedule processes a record across speed changes, beginning no earlier than start, in interval
// at. It returns the start and completion times, the time spent working and the index of the final
// interval. If the record never completes, done is [Unknown] and ok is false.
func schedule(intervals []speedInterval, at int, start, work int64) (begun, done, busy int64, end int, ok bool) {
	for intervals[at].speed == 0 || intervals[at+1].from <= start {
		at++
		if at == len(intervals)-1 {
			return Unknown, Unknown, 0, 0, false
		}
		start = max(start, intervals[at].from)
	}
	begun = start
	for left := workDone(work, speedUnit); at < len(intervals)-1; at++ {
		s, until := intervals[at], intervals[at+1].from
		start = max(start, s.from)
		if s.speed == 0 {
			continue
		}
		available := workDone(until-start, s.speed)
		if !available.less(left) {
			took, ok := left.duration(s.speed)
			if !ok || start+took > 2*maxTime {
				break
			}
			return begun, start + took, busy + took, at, true
		}
		left = left.minus(available)
		busy += until - start
	}
	return begun, Unknown, 0, 0, false
}

var errTimeOverflow = fmt.Errorf("the consumers are too slow: processing would take more than %d years", 2*maxTime/(365*24*3600*second))

// SlotStartTimes returns the creation time of each slot of the final layout.
func (c *Config) SlotStartTimes() []int64 {
	last := c.layoutAt(math.MaxInt64)
	since := make([]int64, 0, last.Slots())
	for i, t := range last {
		for n := range t.Partitions {
			from := int64(0)
			if n >= c.Layout[i].Partitions {
				for _, g := range c.Resizes {
					if n < g.Layout[i].Partitions {
						from = g.At
						break
					}
				}
			}
			since = append(since, from)
		}
	}
	return since
}
