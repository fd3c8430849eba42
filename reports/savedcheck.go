package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/partition"
)

// SavedChecks are the verdicts on one or more contracts, at least one.
type SavedChecks []*contract.Verdict

// Write renders the verdicts, see [Checks].
func (s SavedChecks) Write(w io.Writer, f Format) error {
	switch f {
	case JSON:
		return errOriginal
	case Bench:
		return errors.New("verdicts have no benchmark format")
	}
	return Checks(w, f, s)
}

// loadChecks reads verdicts and holds them to what [Checks] takes for granted.
func loadChecks(text []byte) (Result, error) {
	var saved struct {
		Kept     *bool               `json:"kept"`
		Verdicts []*contract.Verdict `json:"verdicts"`
	}
	if err := json.Unmarshal(text, &saved); err != nil {
		return nil, err
	}
	if len(saved.Verdicts) == 0 {
		return nil, errors.New("verdicts is empty")
	}
	kept := true
	for i, v := range saved.Verdicts {
		if v == nil {
			return nil, fmt.Errorf("verdicts[%d] is null", i)
		}
		if err := checkVerdict(v); err != nil {
			return nil, prefix(fmt.Sprintf("verdicts[%d].", i), err)
		}
		kept = kept && v.Passed
	}
	if saved.Kept == nil || *saved.Kept != kept {
		return nil, errors.New("kept does not match verdicts: it is true if and only if every one is kept")
	}
	return SavedChecks(saved.Verdicts), nil
}

// checkVerdict returns what is wrong with a verdict, beginning with the field.
func checkVerdict(v *contract.Verdict) error {
	if err := errors.Join(checkCount(v.Partitions), prefix("present.", checkCount(v.Present.Partitions))); err != nil {
		return err
	}
	if err := first(notNegative(amount{"records", v.Records}), upTo(partition.MaxKeys, amount{"keys", int64(v.Keys)})); err != nil {
		return err
	}
	if v.Records < int64(v.Keys) { // those without records do not count
		return fmt.Errorf("records is %d of %d keys, each of which has some", v.Records, v.Keys)
	}
	kept := true
	for i, r := range v.Rules {
		if err := checkRule(v, r); err != nil {
			return prefix(fmt.Sprintf("rules[%d].", i), err)
		}
		kept = kept && r.Passed
	}
	if kept != v.Passed {
		return errors.New("kept does not match rules: it is true if and only if every one is passed")
	}
	if c := v.Change; c != nil && !c.New {
		err := first(prefix("from.", checkCount(c.From.Partitions)), prefix("to.", checkCount(c.To.Partitions)),
			upTo(partition.MaxKeys, amount{"keysMoved", int64(c.KeysMoved)}), notNegative(amount{"recordsMoved", c.RecordsMoved}),
			shares(figure{"expectedShare", c.ExpectedShare}, figure{"keysMovedShare", c.KeysMovedShare}, figure{"recordsMovedShare", c.RecordsMovedShare}))
		if err != nil {
			return prefix("change.", err)
		}
	}
	for i, g := range v.Growth {
		err := first(checkCount(g.Partitions), upTo(partition.MaxKeys, amount{"keysMoved", int64(g.KeysMoved)}), notNegative(amount{"recordsMoved", g.RecordsMoved}),
			shares(figure{"expectedShare", g.ExpectedShare}, figure{"keysMovedShare", g.KeysMovedShare}, figure{"recordsMovedShare", g.RecordsMovedShare}),
			within(1, float64(g.Partitions), figure{"imbalance", g.Imbalance}))
		if err != nil {
			return prefix(fmt.Sprintf("growth[%d].", i), err)
		}
	}
	for i, c := range v.Clients {
		err := first(upTo(partition.MaxKeys, amount{"keys", int64(c.Keys)}), upTo(int64(c.Keys), amount{"alike", int64(c.Matching)}),
			shareOf(figure{"share", c.Share}, int64(c.Matching), int64(c.Keys), "alike and keys"))
		switch {
		case err != nil:
		case c.Client == "":
			err = errors.New("client is missing")
		case (c.First != nil) != (c.Matching < c.Keys):
			err = errors.New("first does not match alike and keys: it is null if and only if they are the same")
		case c.First != nil:
			err = prefix("first.", checkKeyText(c.First.KeyText))
		}
		if err != nil {
			return prefix(fmt.Sprintf("clients[%d].", i), err)
		}
	}
	return nil
}

func checkCount(partitions int) error {
	if partitions < 1 || partitions > partition.MaxPartitions {
		return fmt.Errorf("partitions is %d: want 1 to %d", partitions, partition.MaxPartitions)
	}
	return nil
}

// checkRule checks what a row of the rules shows. What counts keys or partitions is
// a whole number in the range of a table of keys.
func checkRule(v *contract.Verdict, r contract.RuleResult) error {
	units := []contract.Unit{contract.Ratio, contract.Share, contract.Keys, contract.Partitions, contract.Threads}
	if !slices.Contains(units, r.Unit) {
		return unknown("unit", string(r.Unit))
	}
	if r.Limit == nil && !listsAllowed(r) && (r.Passed || r.Rule != contract.RuleDeadLetterOf) { // whose source may be unknown
		return errors.New("limit is null")
	}
	if r.Unit != contract.Ratio && r.Unit != contract.Share {
		for _, f := range []figure{{"limit", r.Limit}, {"observed", r.Observed}} {
			if f.value != nil && !(*f.value <= partition.MaxKeys) {
				return fmt.Errorf("%s is %g: want up to %d", f.name, *f.value, int64(partition.MaxKeys))
			}
		}
	}
	limit, observed := figure{"limit", r.Limit}, figure{"observed", r.Observed}
	if err := figures(limit, observed); err != nil {
		return err
	}
	switch r.Unit {
	case contract.Ratio:
		if err := within(1, float64(v.Partitions), observed); err != nil {
			return err
		}
	case contract.Share:
		if err := shares(limit, observed); err != nil {
			return err
		}
	}
	atMost := slices.Contains([]string{contract.RuleMaxImbalance, contract.RuleMaxKeyShare, contract.RuleMaxReorderedShare}, r.Rule)
	switch {
	case r.Passed && r.Observed == nil && r.Rule != contract.RuleChange: // a new topic has none
		return errors.New("passed is true, but observed is null, which breaks a rule")
	case atMost && r.Observed != nil && r.Passed != (*r.Observed <= *r.Limit):
		return fmt.Errorf("passed is %t, but observed is %g and limit %g", r.Passed, *r.Observed, *r.Limit)
	}
	return nil
}

func (s SavedChecks) heading() string {
	var topics []string
	for _, v := range s {
		topics = append(topics, v.Topic)
	}
	noun := "Contract"
	if len(s) > 1 {
		noun = "Contracts"
	}
	return noun + ": " + commas(topics)
}

func (s SavedChecks) facts() []string {
	var files []string
	for _, v := range s {
		if v.Contract != "" {
			files = append(files, v.Contract)
		}
	}
	var facts []string
	if files = unique(files); len(files) > 0 {
		facts = append(facts, "stated in "+strings.Join(files, ", "))
	}
	return append(facts, s[0].Basis)
}

func (s SavedChecks) summary() []string {
	var list []string
	for _, v := range s {
		list = append(list, CheckSummary(v))
	}
	return list
}
