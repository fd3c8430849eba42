package comparison

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// This file says who is delayed. In a flood, the row with the lowest utilisation delays every user, so the first lines go on:
//
//	Isolation delays no other key, but the lag of bot-a keeps growing.
//	More keys are delayed with chosen salts and overflow than with key hashing.

// leavesBacklog reports whether some records of a row have to wait, at a consumer or for a quota.
func leavesBacklog(r *scenario.Row) bool { return r.Utilisation > 1 || r.HoldsBack() > 0 || r.Delays() }

// showsDelay reports whether the table and its figure say who is delayed.
func (v View) showsDelay() bool {
	return slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return leavesBacklog(r) && r.DelayedKeyShare != nil })
}

// delayMetric returns the metric of the column "delayed", and what that counts.
func (v View) delayMetric() (name, noun string) {
	if v.WithTenants {
		return "delayedTenants", "tenant"
	}
	return "delayedKeyShare", "key"
}

// delayed returns the value of that column, or NaN.
func (v View) delayed(r *scenario.Row) float64 {
	name, _ := v.delayMetric()
	return cell.OrNaN(r.Value(name))
}

func (v *View) delayCell(r *scenario.Row) document.Cell {
	name, noun := v.delayMetric()
	return v.cell(r, name).If(v.showsDelay()).Under("delayed", noun+"s")
}

// whom names those who are delayed in a row, as "9.0% of the other keys" or "36 other tenants".
func (v View) whom(r *scenario.Row) string { return layout.Delayed(v.delayed(r), v.WithTenants) }

// blame names the noisy tenant of today's overload. It is empty without either.
func (v View) blame(today []*scenario.Row) string {
	r := Worst(today, "delayedTenants")
	if r.NoisyTenants == nil || r.DelayedTenants == nil || !r.Hashes() || !leavesBacklog(r) || v.changing {
		return ""
	}
	return fmt.Sprintf("The load of %s delays %s%s.", noisyName(r), v.whom(r), situationOf(r))
}

func noisyName(r *scenario.Row) string {
	if len(r.NoisyTenants) == 1 {
		return words.Name(r.NoisyTenants[0])
	}
	return units.Plural(len(r.NoisyTenants), "noisy tenant")
}

// containing returns the rows of one situation that leave a backlog, but keep it from everybody else. They are on today's
// count if possible. There are none if today's overload delays nobody else either.
func (v View) containing(rows []*scenario.Row) []*scenario.Row {
	if slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.Today && v.delayed(r) == 0 }) {
		return nil
	}
	return v.onBestCount(where(rows, func(r *scenario.Row) bool {
		return leavesBacklog(r) && r.DelayedKeyShare != nil && v.delayed(r) == 0
	}))
}

// containment words the result of [View.containing] for the rows of a situation.
func (v View) containment(rows, containing []*scenario.Row) string {
	if len(containing) == 0 {
		return ""
	}
	first, names, verb := containing[0], briefNames(rows, containing), "delays"
	if len(names) > 1 {
		verb = "delay"
	}
	subject := joinNames(names) + v.on(first)
	if slices.ContainsFunc(containing, func(r *scenario.Row) bool { return r.Hindsight }) {
		subject = "with hindsight, " + subject
	}
	return words.Capitalise(fmt.Sprintf("%s %s %s, but %s.", subject, verb, v.whom(first), backlogOf(containing)))
}

// briefNames names some rows of one count. If those include every form of isolation there, one word stands for all forms.
func briefNames(rows, named []*scenario.Row) (names []string) {
	forms := where(rows, func(r *scenario.Row) bool { return r.Kind == "isolated" && r.Partitions == named[0].Partitions })
	allForms := all(forms, func(r *scenario.Row) bool { return slices.Contains(named, r) })
	for _, r := range named {
		if r.Kind != "isolated" || !allForms {
			names = append(names, plainName(r))
		} else if r == forms[0] {
			names = append(names, "isolation")
		}
	}
	return names
}

// backlogOf says whose records still wait under some rows that contain an overload.
func backlogOf(rows []*scenario.Row) string {
	r := rows[0]
	if r.NoisyTenants != nil && slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.Delays() || r.HoldsBack() > 0 }) {
		return "the records of " + noisyName(r) + " still wait"
	}
	behind := slices.DeleteFunc(slices.Clone(r.TooLarge), func(k bench.KeyPeak) bool { return k.Utilisation <= 1 })
	const mostNames = 2 // More would take the sentence to a second line.
	keys := "the largest keys"
	if len(behind) == 1 || len(behind) == mostNames && behind[0].Key.Rank() == 0 {
		var names []string
		for _, k := range behind {
			names = append(names, words.Name(k.Key))
		}
		keys = joinNames(names)
	}
	if r.KeepsUp() || r.OwnWindow { // The overload ends, or the run shows only its worst window.
		return "the lag of " + keys + " grows during the peak"
	}
	return "the lag of " + keys + " keeps growing"
}

// spreading names the rows of one situation that delay more than today's row does, on today's count.
func (v View) spreading(rows []*scenario.Row) string {
	i := slices.IndexFunc(rows, func(r *scenario.Row) bool { return r.Today })
	if i < 0 {
		return ""
	}
	today := rows[i]
	worse := where(rows, func(r *scenario.Row) bool { // The difference must show in the table.
		return r.Partitions == today.Partitions && v.delayed(r) > v.delayed(today) && v.whom(r) != v.whom(today)
	})
	if len(worse) == 0 {
		return ""
	}
	_, noun := v.delayMetric()
	return fmt.Sprintf("More %ss are delayed with %s than with %s%s.", noun, joinNames(briefNames(rows, worse)), plainName(today), v.on(today))
}

// delayRemarks explains who still waits in the rows that are meant to prevent delays.
func (v View) delayRemarks() string {
	var remarks []string
	if i := slices.IndexFunc(v.Results, sharesConsumer); i >= 0 {
		r, key := v.Results[i], "a hot key can share"
		if *r.OtherUtilisation >= r.LargestKey.Utilisation {
			key = words.Name(r.LargestKey.Key) + " still shares"
		}
		remarks = append(remarks, "Isolated in place, "+key+" its consumer, because there are more partitions than consumers.")
	}
	if i := slices.IndexFunc(v.Results, func(r *scenario.Row) bool { return r.BufferSeconds > 0 && v.delayed(r) > 0 }); i >= 0 {
		r := v.Results[i]
		remarks = append(remarks, fmt.Sprintf("The fair queue protects only until its buffer is full, after about %s%s%s.",
			units.FormatSeconds(units.Round(r.BufferSeconds, 2)), v.on(r), situationOf(r)))
	}
	return words.Join(" ", append(remarks, v.quotaRemark())...)
}

// quotaRemark says whom the first row with such a quota holds back.
func (v View) quotaRemark() string {
	rows := where(v.Results, func(r *scenario.Row) bool { return r.Quotas != nil })
	i := slices.IndexFunc(rows, func(r *scenario.Row) bool { return r.Quotas.HeldBack() != nil })
	switch {
	case i < 0 || rows[i].Untimed || *rows[i].QuotaRejected > 0: // The rates are arbitrary, or there is no backlog.
		return ""
	case len(rows) > 1:
		return words.Capitalise(v.Name(rows[i])) + ": " + words.HeldBack(rows[i].Quotas)
	}
	return words.HeldBack(rows[i].Quotas)
}

// sharesConsumer reports whether isolation in place leaves keys delayed in a group whose consumers have several partitions.
func sharesConsumer(r *scenario.Row) bool {
	inPlace := r.Kind == "isolated" && r.ExtraPartitions == 0 && len(r.TooLarge) > 0
	return inPlace && r.Consumers < r.Partitions && r.Delays()
}
