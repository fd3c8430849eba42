package reports

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file says who is delayed. In a flood, the row with the lowest utilisation delays every user, so the answer goes on:
//
//	With isolation, no other key is delayed, but the lag of bot-a keeps growing.
//	More keys are delayed with salting or overflow than with key hashing.

// WithTenants reports whether every row says how many tenants are delayed. The comparison then shows that number, and otherwise
// the share of the keys that are delayed. A key or tenant is delayed if its records queue behind an overloaded consumer, or
// wait for a quota.
func (c *Comparison) WithTenants() bool {
	return every(c.Results, func(r *Row) bool { return r.DelayedTenants != nil })
}

// ShowsDelay reports whether the table has a column for the delayed keys or tenants. It has one if records have to wait in any
// row, for an overloaded consumer or for a quota, and that row says which keys are delayed.
func (c *Comparison) ShowsDelay() bool {
	return c.has(func(r *Row) bool { return r.leavesBacklog() && r.DelayedKeyShare != nil })
}

// Delayed returns the number of tenants that are delayed in a row if [Comparison.WithTenants] is true, and otherwise the share
// of the keys that are delayed, from 0 to 1. It returns NaN if the row lacks that figure.
func (c *Comparison) Delayed(r *Row) float64 {
	if c.WithTenants() {
		return valueOf(r, "delayedTenants")
	}
	return valueOf(r, "delayedKeyShare")
}

// valueOf returns a metric of a row, or NaN.
func valueOf(r *Row, metric string) float64 {
	if x := r.Value(metric); x != nil {
		return *x
	}
	return math.NaN()
}

// delayedNoun is what [Comparison.Delayed] counts.
func (c *Comparison) delayedNoun() string {
	if c.WithTenants() {
		return "tenant"
	}
	return "key"
}

// Others turns a result of [Comparison.Delayed] into a phrase. If tenants is true, delayed is a number, and the phrase is like
// "36 other tenants". Otherwise it is a share from 0 to 1, and the phrase is like "9.0% of the other keys".
func Others(delayed float64, tenants bool) string {
	switch {
	case tenants && delayed == 0:
		return "no other tenant"
	case tenants:
		return units.Plural(int(delayed), "other tenant")
	case delayed == 0:
		return "no other key"
	}
	return units.FormatPercent(delayed) + " of the other keys"
}

func (c *Comparison) others(r *Row) string { return Others(c.Delayed(r), c.WithTenants()) }

// blame names the noisy tenant of today's overload. It is empty without either.
func (c *Comparison) blame(today []*Row) string {
	r := worst(today, "delayedTenants")
	if r.NoisyTenants == nil || r.DelayedTenants == nil || !r.Hashes() || !r.leavesBacklog() || c.changes() {
		return ""
	}
	return fmt.Sprintf("The load of %s delays %s%s.", noisyName(r), c.others(r), situationOf(r))
}

func noisyName(r *Row) string {
	if len(r.NoisyTenants) == 1 {
		return wording.Subject(r.NoisyTenants[0])
	}
	return units.Plural(len(r.NoisyTenants), "noisy tenant")
}

// containing returns the rows of one situation that leave a backlog, but keep it from everybody else. They are on today's
// count if possible. There are none if today's overload delays nobody else either.
func (c *Comparison) containing(rows []*Row) []*Row {
	if slices.ContainsFunc(rows, func(r *Row) bool { return r.Today && c.Delayed(r) == 0 }) {
		return nil
	}
	return c.onBestCount(where(rows, func(r *Row) bool { return r.leavesBacklog() && r.DelayedKeyShare != nil && c.Delayed(r) == 0 }))
}

// containment words the result of containing for the rows of a situation. It is empty if there is none.
func (c *Comparison) containment(rows []*Row, situation string) string {
	containing := c.containing(rows)
	if len(containing) == 0 {
		return ""
	}
	r := containing[0]
	names := c.briefNames(rows, containing) + c.on(r) + situation
	if slices.ContainsFunc(containing, func(r *Row) bool { return r.Hindsight }) {
		names += " (if the hot keys are known in advance)"
	}
	switch {
	case r.NoisyTenants != nil && slices.ContainsFunc(containing, func(r *Row) bool { return r.Delays() || r.HoldsBack() > 0 }):
		return fmt.Sprintf("With %s, %s is delayed, but the records of %s still wait.", names, c.others(r), noisyName(r))
	case r.KeepsUp() || r.OwnWindow: // The overload ends, or the run shows only its worst window.
		return fmt.Sprintf("With %s, %s is delayed, but the lag of %s grows during the peak.", names, c.others(r), keysBehind(r))
	}
	return fmt.Sprintf("With %s, %s is delayed, but the lag of %s keeps growing.", names, c.others(r), keysBehind(r))
}

// briefNames names some rows of one count. If those include every form of salting or isolation there, one word stands for all.
func (c *Comparison) briefNames(rows, named []*Row) string {
	var names []string
	for _, r := range named {
		forms := where(rows, func(form *Row) bool {
			return family(form.Result) == family(r.Result) && form.Partitions == r.Partitions
		})
		if r.Key == "" && every(forms, func(form *Row) bool { return slices.Contains(named, form) }) {
			names = append(names, family(r.Result))
		} else {
			names = append(names, c.Noun(r))
		}
	}
	return wording.Series(distinct(names), "or")
}

// keysBehind names the keys that alone overload a consumer.
func keysBehind(r *Row) string {
	switch behind := slices.DeleteFunc(slices.Clone(r.TooLarge), func(k bench.KeyPeak) bool { return k.Utilisation <= 1 }); {
	case len(behind) == 1:
		return wording.Subject(behind[0].Key)
	case len(behind) == 2 && behind[0].Key.Rank() == 0:
		return wording.Subject(behind[0].Key) + " and " + wording.Subject(behind[1].Key)
	}
	return "the largest keys"
}

// spreading names the rows of one situation that delay more than today's row does, on today's count.
func (c *Comparison) spreading(rows []*Row, situation string) string {
	i := slices.IndexFunc(rows, func(r *Row) bool { return r.Today })
	if i < 0 {
		return ""
	}
	today := rows[i]
	worse := where(rows, func(r *Row) bool { // The difference must show in the table.
		return r.Partitions == today.Partitions && c.Delayed(r) > c.Delayed(today) && c.others(r) != c.others(today)
	})
	if len(worse) == 0 {
		return ""
	}
	return fmt.Sprintf("More %ss are delayed with %s than with %s.", c.delayedNoun(), c.briefNames(rows, worse),
		c.Noun(today)+c.on(today)+situation)
}

// sharedConsumer explains why isolation leaves keys delayed. It is empty if no row has that reason.
func (c *Comparison) sharedConsumer() string {
	rows := where(c.Results, sharesConsumer)
	if len(rows) == 0 {
		return ""
	}
	if r := rows[0]; *r.OtherUtilisation >= r.LargestKey.Utilisation {
		return fmt.Sprintf("Even on its own partition, %s shares its consumer, because there are more partitions than consumers.",
			wording.Subject(r.LargestKey.Key))
	}
	return "Even on its own partition, a hot key can share its consumer, because there are more partitions than consumers."
}

// sharesConsumer reports whether isolation in place leaves keys delayed in a group whose consumers have several partitions.
func sharesConsumer(r *Row) bool {
	_, isolates := r.Strategy.(*strategy.Isolated)
	inPlace := isolates && r.ExtraPartitions == 0 && len(r.TooLarge) > 0
	return inPlace && r.Consumers < r.Partitions && r.Delays()
}

// HeldBack returns sentences that say which tenants exceed their quotas, and whether those tenants ever catch up. It returns ""
// if no tenant does. For example:
//
//	The quotas hold back only org40, to 422 records/s, so 13% of the traffic waits. At this rate, org40 never catches up.
func HeldBack(q *metrics.Quotas) string {
	held := q.HeldBack()
	switch len(held) {
	case 0:
		return ""
	case 1:
		rate := units.Rate{PerSecond: held[0].Rate, Bytes: q.Bytes}
		return fmt.Sprintf("The quotas hold back only %s, to %s, so %s of the traffic waits. %s", TenantNames(held), rate.InWords(),
			units.FormatPercent(q.HeldBackShare), catchingUp(held))
	}
	return fmt.Sprintf("The quotas hold back %s, so %s of the traffic waits. %s", TenantNames(held), units.FormatPercent(q.HeldBackShare),
		catchingUp(held))
}

func catchingUp(held []metrics.TenantQuota) string {
	behind := slices.DeleteFunc(slices.Clone(held), metrics.TenantQuota.CatchesUp)
	switch len(behind) {
	case 0:
		return "If all of those records can wait, the backlog drains after the peak."
	case 1:
		return fmt.Sprintf("At this rate, %s never catches up.", TenantNames(behind))
	case len(held):
		return "At this rate, those tenants never catch up."
	}
	return fmt.Sprintf("At this rate, %s never catch up.", TenantNames(behind))
}

// TenantNames returns a phrase that names the first one or two tenants of a list and counts the rest, as in "org0 and org7" or
// "org0, org7 and 3 other tenants". The list must not be empty.
func TenantNames(list []metrics.TenantQuota) string {
	named := 2
	if list[0].Tenant.Rank() > 0 { // A rank takes several words.
		named = 1
	}
	var names []string
	for _, t := range list[:min(named, len(list))] {
		names = append(names, wording.Subject(t.Tenant))
	}
	if len(list) > named {
		names = append(names, units.Plural(len(list)-named, "other tenant"))
	}
	return wording.Series(names, "and")
}
