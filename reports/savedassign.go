package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
)

// SavedAssignments are what the members of a consumer group carry.
type SavedAssignments struct{ *placement.Assignments }

// Write renders the assignments, see [Assignments].
func (s SavedAssignments) Write(w io.Writer, f Format) error {
	if f == JSON {
		return errOriginal
	}
	return Assignments(w, f, s.Assignments)
}

// loadAssignments reads assignments and holds them to what [Assignments] takes for
// granted.
func loadAssignments(text []byte) (Result, error) {
	r := new(placement.Assignments)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, err
	}
	if !slices.Contains([]placement.Weight{placement.Records, placement.Bytes, placement.Lag, placement.Partitions}, r.By) {
		return nil, unknown("by", string(r.By))
	}
	if len(r.Topics) == 0 || len(r.Assignments) == 0 {
		return nil, errors.New("there are no topics or no assignments")
	}
	if err := notNegative(amount{"load", r.Load}); err != nil {
		return nil, err
	}
	partitions := map[string]int{}
	for i, t := range r.Topics {
		partitions[t.Topic] = len(t.Load)
		for p, load := range t.Load {
			if load < 0 {
				return nil, fmt.Errorf("topics[%d].load[%d] is %d: want 0 or more", i, p, load)
			}
		}
	}
	for i, a := range r.Assignments {
		if a == nil {
			return nil, fmt.Errorf("assignments[%d] is null", i)
		}
		if err := checkAssignment(a, partitions); err != nil {
			return nil, fmt.Errorf("assignments[%d].%w", i, err)
		}
	}
	return SavedAssignments{r}, nil
}

// checkAssignment returns what is wrong with an assignment of topics with so many
// partitions, beginning with the field.
func checkAssignment(a *placement.Assignment, partitions map[string]int) error {
	n := len(a.Members)
	if n == 0 {
		return errors.New("members is empty")
	}
	for i, m := range a.Members {
		if m.Load < 0 {
			return fmt.Errorf("members[%d].load is %d: want 0 or more", i, m.Load)
		}
		for _, p := range m.Partitions {
			if p.Partition < 0 || p.Partition >= partitions[p.Topic] {
				return fmt.Errorf("members[%d] has partition %d of topic %q, which is not in topics", i, p.Partition, short(p.Topic))
			}
		}
	}
	return first(
		notNegative(amount{"heaviest", a.Heaviest}, amount{"membersBefore", int64(a.MembersBefore)}, amount{"moved", int64(a.Moved)}),
		upTo(int64(n), amount{"idle", int64(a.Idle)}),
		within(1, float64(n), figure{"imbalance", a.Imbalance}, figure{"floor", a.Floor}, figure{"speedup", a.Speedup}),
	)
}

func (s SavedAssignments) heading() string { return "Consumers: " + groupTitle(s.Assignments) }

func (s SavedAssignments) facts() []string { return []string{groupBasis(s.Assignments)} }

func (s SavedAssignments) summary() []string {
	var list []string
	for _, a := range s.Assignments.Assignments {
		line := fmt.Sprintf("%s, %s: imbalance %s, least possible %s", Plural(int64(len(a.Members)), "member"), a.Assignor, Ratio(value(a.Imbalance)), Ratio(value(a.Floor)))
		if a.Idle > 0 {
			line += fmt.Sprintf(", %d idle", a.Idle)
		}
		list = append(list, line)
	}
	return list
}
