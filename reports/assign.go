package reports

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
)

// AssignSchema names the JSON form of assignments.
const AssignSchema = "keyspread/assign/v1"

// Limits of what a page for people shows; CSV and JSON hold everything.
const (
	detailedGroups   = 6  // with more different assignments only their summary is shown
	detailedMembers  = 24 // of larger groups only the summary is shown
	listedPartitions = 12 // of a member
)

// Assignments writes what the members of a group carry. Text and Markdown have a
// summary and then the members under each assignor, those that agree as one. CSV has a
// row for each partition, and one for each idle member. JSON has everything.
func Assignments(w io.Writer, f Format, r *placement.Assignments) error {
	switch f {
	case JSON:
		return WriteJSON(w, struct {
			Schema string `json:"schema"`
			*placement.Assignments
		}{AssignSchema, r})
	case CSV:
		return assignedPartitions(r, f).Write(w, f)
	}
	tables := []*Table{assignSummary(r, f)}
	if groups := sameMembers(r.Assignments); len(groups) <= detailedGroups {
		for _, same := range groups {
			if len(same[0].Members) <= detailedMembers {
				tables = append(tables, memberTable(r, same, f))
			}
		}
	}
	if len(tables) == 1 {
		tables[0].Notes = append(tables[0].Notes, "--format csv lists who reads what")
	}
	return writeTables(w, f, tables)
}

// GroupTopics names what a group reads: orders, or 2 topics: orders, payments.
func GroupTopics(r *placement.Assignments) string {
	if len(r.Topics) == 1 {
		return r.Topics[0].Topic
	}
	var names []string
	for _, t := range r.Topics {
		names = append(names, t.Topic)
	}
	return topicsTitle(names)
}

// groupTitle says what a group reads and what its load is made of.
func groupTitle(r *placement.Assignments) string {
	partitions := 0
	for _, t := range r.Topics {
		partitions += len(t.Load)
	}
	title := GroupTopics(r) + fmt.Sprintf(": %s for one consumer group", Plural(int64(partitions), "partition"))
	if r.By != placement.Partitions {
		title += ", load in " + string(r.By)
	}
	return title
}

// groupBasis says where the figures come from.
func groupBasis(r *placement.Assignments) string {
	client := r.Topics[0].Client // all topics with keys have the same
	for _, t := range r.Topics {
		client = cmp.Or(client, t.Client)
	}
	if client == "" {
		return "modelled: partitions shared out as franz-go does, not measured on a cluster"
	}
	return fmt.Sprintf("modelled: keys placed as %s does, partitions shared out as franz-go does, not measured on a cluster", client)
}

// assignedLoad returns a load in the unit of the result.
func assignedLoad(r *placement.Assignments, load int64, f Format) string {
	if r.By == placement.Bytes {
		return f.Bytes(load)
	}
	return f.Count(load)
}

// assignSummary has one row for each assignor at each number of members.
func assignSummary(r *placement.Assignments, f Format) *Table {
	t := &Table{
		Title: groupTitle(r),
		Columns: []Column{
			{Name: "members", Right: true}, {Name: "assignor"}, {Name: "heaviest member", Right: true}, {Name: "imbalance", Right: true},
			{Name: "least possible", Right: true}, {Name: "speed-up", Right: true}, {Name: "idle", Right: true}, {Name: "useful members", Right: true},
		},
		Notes: []string{
			"imbalance: heaviest member / mean; least possible: no assignment of whole partitions has less; speed-up: how many times what one member carries the group can",
			"useful members: of a new group; with more or fewer the heaviest member never has less",
			groupBasis(r),
		},
	}
	changes := slices.ContainsFunc(r.Assignments, func(a *placement.Assignment) bool { return a.MembersBefore > 0 })
	if changes {
		t.Columns = append(t.Columns, Column{Name: "partitions moved", Right: true})
		t.Notes = append(t.Notes, "who leaves joined last; while the group rebalances, cooperative-sticky stops only the partitions that move, the others stop all")
	}
	for _, a := range r.Assignments {
		useful := "n/a"
		if a.UsefulMembers != nil {
			useful = f.Count(int64(*a.UsefulMembers))
		}
		row := []string{
			f.Count(int64(len(a.Members))), a.Assignor, assignedLoad(r, a.Heaviest, f), f.Ratio(value(a.Imbalance)),
			f.Ratio(value(a.Floor)), f.Ratio(value(a.Speedup)), f.Count(int64(a.Idle)), useful,
		}
		if changes {
			moved := "new group"
			if a.MembersBefore > 0 {
				moved = f.Count(int64(a.Moved))
			}
			row = append(row, moved)
		}
		t.Rows = append(t.Rows, row)
	}
	t.Notes = append(t.Notes, r.Warnings...)
	return t
}

// sameMembers returns the assignments in their order, those together that give the
// members of one step the same partitions.
func sameMembers(list []*placement.Assignment) [][]*placement.Assignment {
	var groups [][]*placement.Assignment
	step := 0 // where the groups of this step begin
	for i, a := range list {
		if i > 0 && a.Assignor == list[0].Assignor {
			step = len(groups)
		}
		at := slices.IndexFunc(groups[step:], func(same []*placement.Assignment) bool {
			return slices.EqualFunc(same[0].Members, a.Members, func(x, y placement.MemberLoad) bool { return slices.Equal(x.Partitions, y.Partitions) })
		})
		if at < 0 {
			groups = append(groups, []*placement.Assignment{a})
		} else {
			groups[step+at] = append(groups[step+at], a)
		}
	}
	return groups
}

// memberTable has one row for each member under assignors that agree.
func memberTable(r *placement.Assignments, same []*placement.Assignment, f Format) *Table {
	var names []string
	for _, a := range same {
		names = append(names, a.Assignor)
	}
	first := same[0]
	t := &Table{
		Title:   fmt.Sprintf("%s, %s", Plural(int64(len(first.Members)), "member"), commas(names)),
		Columns: []Column{{Name: "member", Right: true}, {Name: "load", Right: true}, {Name: "share", Right: true}, {Name: "partitions"}},
	}
	for _, m := range first.Members {
		t.Rows = append(t.Rows, []string{
			strconv.Itoa(m.Member), assignedLoad(r, m.Load, f), f.Percent(float64(m.Load) / float64(r.Load)), partitionList(m.Partitions, len(r.Topics) > 1),
		})
	}
	return t
}

// partitionList returns the partitions of a member, as in orders: 0 1 2, payments: 0.
func partitionList(list []placement.TopicPartition, named bool) string {
	if len(list) == 0 {
		return "none"
	}
	var b strings.Builder
	for i, p := range list {
		if i == listedPartitions && len(list) > listedPartitions+1 {
			fmt.Fprintf(&b, " and %d more", len(list)-i)
			break
		}
		switch {
		case named && (i == 0 || list[i-1].Topic != p.Topic):
			if i > 0 {
				b.WriteString(", ")
			}
			b.WriteString(p.Topic + ": ")
		case i > 0:
			b.WriteByte(' ')
		}
		b.WriteString(strconv.Itoa(p.Partition))
	}
	return b.String()
}

// assignedPartitions has one row for each partition in each assignment.
func assignedPartitions(r *placement.Assignments, f Format) *Table {
	t := &Table{Columns: []Column{
		{Name: "members"}, {Name: "assignor"}, {Name: "member"}, {Name: "topic"}, {Name: "partition"}, {Name: "load"}, {Name: "by"},
	}}
	loads := map[string][]int64{}
	for _, topic := range r.Topics {
		loads[topic.Topic] = topic.Load
	}
	for _, a := range r.Assignments {
		row := func(m placement.MemberLoad, topic, partition string, load int64) {
			t.Rows = append(t.Rows, []string{strconv.Itoa(len(a.Members)), a.Assignor, strconv.Itoa(m.Member), topic, partition, strconv.FormatInt(load, 10), string(r.By)})
		}
		for _, m := range a.Members {
			if len(m.Partitions) == 0 {
				row(m, "", "", 0)
			}
			for _, p := range m.Partitions {
				row(m, p.Topic, strconv.Itoa(p.Partition), loads[p.Topic][p.Partition])
			}
		}
	}
	return t
}
