package reports

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/wording"
)

// A Scope says which case the figures of a chart or a table are for. A plan has several dates and several consumer groups, so
// two figures are comparable only if their scopes are equal.
type Scope struct {
	// When is the date, such as "today" or a result of [InYears]. It may be empty.
	When string

	// Rate is the peak rate of the topic on that date. If it is zero, the text leaves it out.
	Rate units.Rate

	// GroupName is the name of the consumer group, such as "billing". It may be empty.
	GroupName string

	// Group gives the size of that group, as in "8 consumers with 5 threads each", or says where to find it, as in "as each row
	// says". It may be empty.
	Group string
}

// SurgeScope returns the scope of a surge that happens on the date of another scope. The surge has its own rate and group.
func SurgeScope(s Scope, surge *plan.Surge) Scope {
	return Scope{
		When: cmp.Or(s.When, "today") + ", during a surge of one tenant", GroupName: s.GroupName,
		Group: Option{Consumers: surge.Consumers, Threads: surge.Threads}.group(),
	}
}

// String returns the caption, as in "In 2 years, at a peak of 11,250 records/s. Group billing: 8 consumers."
func (s Scope) String() string { return strings.TrimSpace(s.date() + " " + s.group()) }

func (s Scope) date() string {
	switch {
	case s.Rate.PerSecond > 0:
		return fmt.Sprintf("%s, at a peak of %s.", wording.Capitalise(cmp.Or(s.When, "today")), s.Rate.InWords())
	case s.When != "":
		return wording.Capitalise(s.When) + "."
	}
	return ""
}

func (s Scope) group() string {
	switch {
	case s.GroupName != "" && s.Group != "":
		return fmt.Sprintf("Group %s: %s.", s.GroupName, s.Group)
	case s.GroupName != "" || s.Group != "":
		return fmt.Sprintf("Group: %s.", cmp.Or(s.GroupName, s.Group))
	}
	return ""
}
