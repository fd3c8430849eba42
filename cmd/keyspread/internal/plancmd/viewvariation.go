package plancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// variation says how far the real load can be from the typical one. It follows a sentence with that figure.
type variation struct{ planView }

// openAssignment is the reason for a range over assignments.
const openAssignment = "The assignor does not guarantee which partitions share a consumer."

// of returns the sentences for the variation of a group. They are usually empty for real keys.
func (v variation) of(x plan.Variation) string {
	if x.UtilisationRange == nil {
		return ""
	}
	low, high := v.utilisation(x.UtilisationRange[0]), v.utilisation(x.UtilisationRange[1])
	isOpen, isGenerated := x.OverloadedAssignments != nil, v.Generated != nil && !v.AssumedKeys
	var ends string
	switch {
	case low == high || v.AssumedKeys:
	case isOpen && isGenerated:
		ends = fmt.Sprintf("Depending on where your real keys hash, and on which partitions the assignor puts together, "+
			"expect %s to %s in 8 of 10 cases.", low, high)
	case isOpen:
		ends = fmt.Sprintf("Depending on which partitions the assignor puts together, expect %s to %s in 8 of 10 cases.", low, high)
	default:
		ends = fmt.Sprintf("Depending on where your real keys hash, expect %s to %s in 8 of 10 cases.", low, high)
	}
	return words.Paragraph(ends, v.overloads(x))
}

// overloads says how many assignments overload a consumer, unless that is none or the typical one does too.
func (v variation) overloads(x plan.Variation) string {
	const typical = 0.5
	switch share := x.OverloadedAssignments; {
	case share == nil || *share == 0 || *share >= typical:
		return ""
	case x.DependsOnLuck():
		return fmt.Sprintf("In %s of the possible assignments, a consumer is overloaded, and a plan accepts at most %s.",
			units.FormatPercent(*share), toleratedAssignments())
	default:
		return fmt.Sprintf("In %s of the possible assignments, a consumer is overloaded.", units.FormatPercent(*share))
	}
}

// ofToday is like of for today's group, whose real assignment may be known.
func (v variation) ofToday(x plan.Variation) string {
	if v.Demand.Assignment == nil {
		return v.of(x)
	}
	if text := v.of(x); text != "" {
		return words.Paragraph("That is with the partitions that each consumer has now, but a rebalance can change those.", text)
	}
	return ""
}

func toleratedAssignments() string { return units.FormatLimit(metrics.OverloadedShareLimit) }
