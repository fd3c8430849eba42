package traffic

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
)

// Traffic describes the users, arrival times, keys and sizes of a stream of records.
//
// Synthetic traffic has Users. Recorded traffic has Keys instead, and may have a Trace, a Timeline and Observed. It is
// replayed if it has a Trace, and neither Rate nor PeakRate. Otherwise it is a sample that is scaled to one of those. A
// stream then sends its keys in proportion to their counts, but a simulation and a plan also heed the bursts in its times.
type Traffic struct {
	Duration time.Duration // up to [MaxDuration]; in a replay, 0 means the length of the trace
	Rate     float64       // mean records/s without hot keys, from [MinRate] to [MaxRate]
	PeakRate float64       // for Keys, in place of Rate: the records/s in the busiest window of their times
	Arrivals Arrivals      // default [Poisson]; must be nil in a replay

	Users Population // synthetic users, named user-0, user-1, … by rank

	Keys     *keytable.Table // serialised keys, each of which is one user; null keys add to NullShare
	Trace    Trace           // the records of Keys with their times
	Speed    float64         // speed-up factor of a replay; 0 means 1
	Timeline *Timeline       // the records of Keys by time bucket, for planning without a Trace
	Observed *Observed       // the partitions that the records of Keys were read from

	// KeyBucket is the length of a time bucket that Keys contain, such as an hour for {site}-{time/1h}, or 0. The keys of
	// different buckets never have load at the same time, so their totals say nothing about the balance.
	KeyBucket time.Duration

	Origin *Origin // set if Keys were generated, and not recorded; their names then count as invented

	Tenants Population // divides the users into tenant-0, …; overrides the tenants of Keys
	Groups  Population // a second, independent division of the users
	Group   string     // prefix of group names; default "country"

	// Key is a template of package keytemplate, such as "{tenant}:{user%8}". Its fields are [ByUser], which is the default,
	// and its neighbours. The time of a generated record counts from the start of the run.
	Key string
	// Order is a template for the records that must stay in order, or [ByKey]. The default is the key without its random and
	// time parts, or the user if the key has the session.
	Order    string
	Ordering *Relation // replaces Order for Keys that were recorded with the field whose order matters
	Sessions Sessions  // required if Key or Order has the session

	Hot       []HotKey // extra records for single keys, on top of Rate
	Trends    Trends   // a series of short-lived hot keys; the zero value adds none
	NullShare float64  // share of base records with a null key, 0 to 1
	Producers int      // each record comes from a random producer; default 1, and 5 for the overflow strategy
	Sizes     Sizes    // default: the sizes of Keys or Trace, if any

	// Findings are the doubts about this traffic. Every result that is computed from it repeats them.
	Findings []finding.Finding

	BatchSize int // maximum records per batch; default [DefaultBatchSize]; does not affect the records
}

// Limits of [Traffic].
const (
	// MaxDuration lets the sum of two times fit in an int64 of nanoseconds, which holds 292 years.
	MaxDuration = 100 * 365 * 24 * time.Hour
	// MinRate, in records/s, is one record in about 12 days. A lower rate is taken to be a mistake.
	MinRate = 1e-6
	// MaxRate, in records/s, is one record per nanosecond, which is the resolution of the times.
	MaxRate = 1e9

	// These two limits are far above any need. They turn a mistyped number into an error before memory runs out.
	maxProducers = 1 << 20
	maxBatchSize = 1 << 20

	// DefaultBatchSize affects only the speed. Larger batches need fewer calls, but fit less well in the CPU's caches.
	DefaultBatchSize = 4096
)

// A Population is a number of users, tenants or groups with a distribution of their weights.
type Population struct {
	Count        int          // number of members, from 1 to [keytable.MaxKeys]
	Distribution Distribution // default [Uniform]; for tenants and groups, it divides the users

	// Top is the share of the base records that the largest user or tenant has, from 1/Count to 1. It replaces
	// Distribution; see [FitZipf]. Groups cannot have it.
	Top float64
	// EqualOthers divides what Top leaves evenly among the other members, and not by Zipf's law. It needs Top.
	EqualOthers bool
}

// Shape returns the distribution of the weights, whether it is stated, fitted to Top, or the default.
func (p Population) Shape() Distribution {
	if p.Distribution != nil {
		return p.Distribution
	}
	if p.EqualOthers {
		return oneAmongEqual(p.Count, p.Top)
	}
	return FitZipf(p.Count, p.Top)
}

func (p Population) weights() ([]float64, error) {
	return KeySpace{Distribution: p.Shape(), KeyCount: p.Count}.Weights()
}

// Sessions sets the length of a session. A user's next record after a session ends starts a new
// one.
type Sessions struct {
	Records int // number of records in one session, 1 or more
}

// A HotKey adds traffic to one key for an interval.
//
// Key names a user, a tenant or a group, or else creates a new user. The users of a tenant or a group share the extra
// records by weight. Those records get their keys from Traffic.Key, as all others do.
type HotKey struct {
	Key  string        // the text of the key, such as user-8831
	Rate float64       // additional records/s, from MinRate to MaxRate
	From time.Duration // since the start of the run
	To   time.Duration // 0 means the end of the run

	// The rate grows from 0 during Rise after From, and returns to 0 during Fade before To. It changes in eight steps.
	Rise, Fade time.Duration
}

// Trends adds a series of new hot keys, named trend-0, trend-1, …. One appears in each period of length Every, at a
// time that the seed determines. It rises for a third of Duration, stays at Rate for a third, and then fades.
type Trends struct {
	Every    time.Duration // a run can have up to 500 periods
	Duration time.Duration // of one key
	Rate     float64       // records/s of one key at its peak, from MinRate to MaxRate
}

// maxTrends bounds the memory and time of a stream. A trend has up to 17 steps, and each step is a component with its
// own buffer.
const maxTrends = 500

// Validate returns a [*finding.FieldError] if a field is invalid. Only [Traffic.Open] checks the counts
// of Keys.
func (t Traffic) Validate() error {
	// Later checks rely on earlier ones. For example, checkHot needs the length of the run, which in a replay needs a
	// valid trace.
	for _, check := range []func() *finding.FieldError{
		t.checkUsers, t.checkTrace, t.checkTime, t.checkKeys, t.checkHot, t.checkTrends, t.checkRecords,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// checkUsers requires exactly one source of users, because with both it would be unclear which of them has the records.
// It then checks each population alone, and the shares against each other.
func (t Traffic) checkUsers() *finding.FieldError {
	switch {
	case t.Users == Population{} && t.Keys == nil:
		return finding.Invalid("Users", "set Users.Count, or Keys", "missing")
	case t.Users != Population{} && t.Keys != nil:
		return finding.Invalid("Users", "keep either Users or Keys", "more than one source of users is set")
	case t.Users != Population{}:
		if err := t.Users.check("Users", "1000000"); err != nil {
			return err
		}
	}
	for _, p := range []struct {
		field string
		Population
	}{{"Tenants", t.Tenants}, {"Groups", t.Groups}} {
		if p.Population != (Population{}) {
			if err := p.check(p.field, "200"); err != nil {
				return err
			}
		}
	}
	if t.Groups.Top != 0 || t.Groups.EqualOthers {
		return finding.Invalid("Groups.Top", "give a distribution", "only users and tenants can have a largest share")
	}
	return checkShares(t.Users, t.Tenants, "Users.Top")
}

func (p Population) check(field, example string) *finding.FieldError {
	if p.Count < 1 || p.Count > keytable.MaxKeys {
		return finding.Invalid(field+".Count", "use a value such as "+example, "%d must be from 1 to %d", p.Count,
			keytable.MaxKeys)
	}
	return checkDistribution(field+".Distribution", p.Shape())
}

// checkDistribution names the invalid parameter of a distribution. The fix from validate is for its text form.
func checkDistribution(field string, d Distribution) *finding.FieldError {
	i, problem, _ := d.validate()
	if problem == "" {
		return nil
	}
	t := reflect.Indirect(reflect.ValueOf(d)).Type()
	syntax, _ := syntaxNamed(strings.ToLower(t.Name()))
	example, _ := ParseDistribution(syntax.example)
	return finding.Invalid(field+"."+t.Field(i).Name, fmt.Sprintf("use a value such as %#v", example), "%#v: %s", d, problem)
}

// checkTime checks the duration, rate and arrivals. A replay takes these from its trace, so it has other rules.
func (t Traffic) checkTime() *finding.FieldError {
	if r := t.replay(); r != nil {
		return t.checkReplay(r)
	}
	switch {
	case t.Duration <= 0:
		return finding.Invalid("Duration", "use a value such as 10m", "%v must be above 0", t.Duration)
	case t.Duration > MaxDuration:
		return finding.Invalid("Duration", "use a value such as 10m", "%v is longer than 100 years", t.Duration)
	}
	field := "Rate"
	if t.PeakRate != 0 {
		if t.Rate != 0 || t.Keys == nil {
			return finding.Conflict("PeakRate", "Rate", "use only Rate, which is the mean", "applies only to Keys without a Rate")
		}
		field, t.Rate = "PeakRate", t.PeakRate
	}
	if err := checkRate(field, t.Rate); err != nil {
		return err
	}
	// Both values can be valid while their product is too large to count exactly in a float64.
	if records := t.Rate * t.Duration.Seconds(); records > maxRecords {
		return finding.Conflict(field, "Duration", "use a lower rate or a shorter duration",
			"%g records/s for %v are more than %d records", t.Rate, t.Duration, int64(maxRecords))
	}
	if parameter, problem, fix := t.arrivals().validate(); problem != "" {
		return finding.Invalid("Arrivals."+parameter, fix, "%s", problem)
	}
	return nil
}

func checkRate(field string, rate float64) *finding.FieldError {
	switch {
	case !isFinite(rate):
		return finding.Invalid(field, "use a value such as 50000", "%g is not a finite number", rate)
	case rate < MinRate:
		return finding.Invalid(field, "use a value such as 50000", "%g records/s is below %g", rate, MinRate)
	case rate > MaxRate:
		return finding.Invalid(field, "use a value such as 50000", "%g records/s is above %g", rate, MaxRate)
	}
	return nil
}

func (t Traffic) arrivals() Arrivals {
	if t.Arrivals == nil {
		return Poisson{}
	}
	return t.Arrivals
}

// shaped reports whether a field adds, removes or changes records when a stream is opened. A calculation that reads only
// Keys, Trace or Users would overlook such a field.
func (t Traffic) shaped() bool {
	return len(t.Hot) > 0 || t.Trends != Trends{} || t.NullShare != 0 || t.KeyedBy() != ByUser ||
		t.Tenants != Population{} || t.Sizes != nil || t.Duration != 0 && t.Replays()
}

// AsRecorded reports whether the traffic has recorded keys, and no field changes their shares or their bursts.
func (t Traffic) AsRecorded() bool {
	_, varies := t.arrivals().(varying)
	t.Sizes = nil
	return t.Keys != nil && !t.shaped() && !varies
}

// Replays reports whether a stream sends the records of the trace, instead of drawing keys at t.Rate.
func (t Traffic) Replays() bool { return t.replay() != nil }

// HasSizes reports whether the records have sizes.
func (t Traffic) HasSizes() bool { return t.Sizes != nil || t.MeanSize() > 0 }

// MeanSize returns the mean size of a record in bytes, or 0 if the records have no sizes.
func (t Traffic) MeanSize() float64 {
	switch {
	case t.Sizes != nil:
		return t.Sizes.mean()
	case t.Keys == nil:
		return 0
	}
	records, bytes := t.Keys.Total()
	return float64(bytes) / float64(max(1, records))
}

// HasTenants reports whether any record has a tenant.
func (t Traffic) HasTenants() bool {
	return t.Tenants.Count > 0 || t.Keys != nil && t.Keys.HasTenants()
}

// checkHot rejects a hot key that does not fit into the run. Cutting it off silently would simulate less load than was
// asked for.
func (t Traffic) checkHot() *finding.FieldError {
	duration := t.Length()
	for i, h := range t.Hot {
		field := func(name string) string { return fmt.Sprintf("Hot[%d].%s", i, name) }
		length := cmp.Or(h.To, duration) - h.From
		switch {
		case h.Key == "":
			return finding.Invalid(field("Key"), "use a value such as user-8831", "must not be empty")
		case h.From < 0:
			return finding.Invalid(field("From"), "use a value such as 1m", "%v is before the start", h.From)
		case h.From >= duration:
			return finding.Invalid(field("From"), fmt.Sprintf("use a time before %v", duration),
				"%v is not within the run, which lasts %v", h.From, duration)
		case h.To > duration:
			return finding.Invalid(field("To"), fmt.Sprintf("use a time up to %v, or omit it to run until the end", duration),
				"%v is after the run, which lasts %v", h.To, duration)
		case h.To != 0 && h.To <= h.From:
			return finding.Invalid(field("To"), fmt.Sprintf("use a time after %v", h.From),
				"%v is not after the start, %v", h.To, h.From)
		case h.Rise < 0 || h.Rise > length:
			return finding.Invalid(field("Rise"), fmt.Sprintf("use at most %v", length),
				"%v does not fit into the %v for which the key is hot", h.Rise, length)
		case h.Fade < 0 || h.Fade > length-h.Rise:
			return finding.Invalid(field("Fade"), fmt.Sprintf("use at most %v", length-h.Rise),
				"%v does not fit into the %v for which the key is hot after its rise", h.Fade, length-h.Rise)
		}
		if err := checkHotRate(field("Rate"), h.Rate, duration); err != nil {
			return err
		}
	}
	return nil
}

// checkHotRate is like checkRate, and also bounds the number of records. It assumes that the key is hot for the whole
// run, which can only overstate that number.
func checkHotRate(field string, rate float64, duration time.Duration) *finding.FieldError {
	if err := checkRate(field, rate); err != nil {
		return err
	}
	if records := rate * duration.Seconds(); records > maxRecords {
		return finding.Conflict(field, "Duration", "use a lower rate", "%g records/s for %v may be more than %d records",
			rate, duration, int64(maxRecords))
	}
	return nil
}

func (t Traffic) checkTrends() *finding.FieldError {
	trends, run := t.Trends, t.Length()
	// The division rounds up, so that the period in the fix is itself valid.
	switch shortest := (run + maxTrends - 1) / maxTrends; {
	case trends == Trends{}:
		return nil
	case trends.Every < shortest:
		return finding.Invalid("Trends.Every", fmt.Sprintf("use at least %v", shortest),
			"%v gives more than %d keys in a run of %v", trends.Every, maxTrends, run)
	case trends.Duration <= 0 || trends.Duration > MaxDuration:
		return finding.Invalid("Trends.Duration", "use a value such as 30s", "%v must be above 0 and at most 100 years",
			trends.Duration)
	}
	return checkHotRate("Trends.Rate", trends.Rate, run)
}

func (t Traffic) checkRecords() *finding.FieldError {
	switch {
	// The negated comparison also rejects NaN.
	case !(t.NullShare >= 0 && t.NullShare <= 1):
		return finding.Invalid("NullShare", "use a value such as 0.1", "%g must be from 0 to 1", t.NullShare)
	case t.Producers < 0 || t.Producers > maxProducers:
		return finding.Invalid("Producers", "use a value such as 5", "%d must be from 1 to %d", t.Producers, maxProducers)
	case t.BatchSize < 0 || t.BatchSize > maxBatchSize:
		return finding.Invalid("BatchSize", fmt.Sprintf("use a value such as %d", DefaultBatchSize),
			"%d must be from 1 to %d", t.BatchSize, maxBatchSize)
	}
	if t.Sizes != nil {
		return t.Sizes.check()
	}
	return nil
}
