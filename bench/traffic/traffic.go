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

// Traffic describes a workload: who sends records, when they are sent, and which keys and sizes they have. Set either Users
// for generated traffic, or Keys for recorded traffic.
//
// Generated traffic needs Users, Rate and Duration:
//
//	t := &traffic.Traffic{
//		Users:    traffic.Population{Count: 100_000, Distribution: traffic.Zipf{S: 1.05}},
//		Rate:     5000, // records/s
//		Duration: time.Minute,
//	}
//
// By default, the key of a record is its user, the arrivals are [Poisson], and one producer sends all records. There are no
// tenants, no extra hot keys, no null keys and no record sizes. Generated keys have no fixed names; see "The names of
// generated keys" in the package comment.
//
// Recorded traffic usually comes from [FromRecords], which sets Keys and, if the records have times, Trace:
//
//	t, err := traffic.FromRecords(slices.Values(records)) // records is a []traffic.Record.
//	if err != nil {
//		return err
//	}
//	t.Rate, t.Duration = 5000, time.Minute // Omit this line to replay records that have times.
//
// Traffic that has a Trace, and neither Rate nor PeakRate, is a replay: each record is sent at its recorded time. Any other
// recorded traffic is a sample, which needs a Duration and is scaled to Rate or PeakRate. A [Stream] then draws the keys
// independently, in proportion to their counts. If the sample has times, simulations and plans also take the bursts of its
// keys into account.
type Traffic struct {
	// Duration is the length of the run, up to [MaxDuration]. It is required, except in a replay. There, 0 means the whole
	// trace, and a shorter duration replays only the start.
	Duration time.Duration
	// Rate is the mean rate of the base traffic in records/s, from [MinRate] to [MaxRate]. The records of Hot and Trends come
	// on top of it. It is required, except in a replay or with PeakRate.
	Rate float64
	// PeakRate is an alternative to Rate for traffic that has Keys. It is the rate in records/s during the busiest window of
	// the recording, which is by default a minute. A [Stream] uses it as its mean rate.
	PeakRate float64
	// Arrivals decides how the records are spaced in time. The default is [Poisson]. It must be nil in a replay.
	Arrivals Arrivals

	// Users is the number of generated users, and how the records are distributed among them. A user is whatever sends
	// records, such as a customer or a device. Exactly one of Users and Keys must be set.
	Users Population

	// Keys holds the recorded keys with their record counts, as [FromRecords] or a [Counter] builds them. The keys are the
	// bytes that the producer's serialiser returns. Each key counts as one user. Records with a null key stay null, in
	// addition to those of NullShare.
	Keys *keytable.Table
	// Trace optionally lists the records of Keys with their times.
	Trace Trace
	// Speed is the speed of a replay: 2 sends the records twice as fast as they were recorded. The default is 1.
	Speed float64
	// Timeline optionally counts the records of Keys in time buckets. It shows the peaks of a recording that has no Trace.
	Timeline *Timeline
	// Observed optionally holds the partitions that the records of Keys were read from. Results then say so if the stated
	// client would have put the records on other partitions.
	Observed *Observed

	// KeyBucket is the length of a time bucket that is part of the recorded Keys, such as one hour if they were built as
	// "{site}-{time/1h}". The default, 0, means none. Keys of different buckets never receive records at the same time, so
	// their totals say nothing about the balance.
	KeyBucket time.Duration

	// Origin is set by [KeySpace.Traffic] and [Traffic.Expected], to mark Keys as generated and not recorded. Leave it nil for
	// your own keys.
	Origin *Origin

	// Tenants divides the users among tenants, which are called tenant-0, tenant-1 and so on. Each user belongs to one tenant.
	// It replaces the tenants that were recorded with Keys. By default, generated traffic has no tenants.
	Tenants Population
	// Groups divides the users in a second way that is independent of the tenants, such as by country. These groups have
	// nothing to do with consumer groups. By default there are none.
	Groups Population
	// Group is the prefix for the names of Groups. The default is "country", which gives country-0, country-1 and so on.
	Group string

	// Key is a template for the record key, such as "{tenant}:{user%8}". The default is "{user}". A template can use the
	// fields user, session, tenant and group (see [ByUser]), a random number such as {random%16}, and a time bucket such as
	// {time/1h}. The time of a generated record counts from the start of the run. Package [keytemplate] describes the syntax.
	Key string
	// Order says which records must be processed in order: those for which this template gives the same text. For example,
	// "{user}" requires order for each user, whatever the key is. Such a user, tenant or other unit of ordering is called an
	// entity. The value [ByKey] requires order only for each key, which is what Kafka guarantees.
	//
	// The default is Key without its random and time parts, or "{user}" if Key has the session. So by default, results show
	// what those ways of spreading a key do to its order. Order must not have a random part.
	Order string
	// Ordering is the alternative to Order for Keys that were recorded together with the field whose order matters. Key and
	// Order must then keep their defaults.
	Ordering *Relation
	// Sessions sets the length of a session. It is required if Key or Order has the field session, and an error otherwise.
	Sessions Sessions

	// Hot adds records for single users, tenants or groups, on top of Rate. A skewed distribution of Users already has hot
	// keys, so use Hot only for a key with a fixed name or rate, or one that is hot for part of the run.
	Hot []HotKey
	// Trends adds a series of short-lived hot keys. The zero value adds none.
	Trends Trends
	// NullShare is the share of the base traffic that is sent with a null key, from 0 to 1. The default is 0.
	NullShare float64
	// Producers is the number of producers. Each record is sent by one of them, chosen at random. The default is 1, but the
	// overflow strategy then assumes 5.
	Producers int
	// Sizes is the distribution of the record sizes. By default, recorded traffic has its recorded sizes, if any, and
	// generated traffic has none.
	Sizes Sizes

	// Findings lists the reasons to doubt this traffic, such as that its keys are only a sample. Every result that is computed
	// from the traffic repeats them.
	Findings []finding.Finding

	// BatchSize is the most records that [Stream.Next] returns at once. The default is [DefaultBatchSize]. It affects only the
	// speed of this package, and has nothing to do with the producer's batch.size.
	BatchSize int
}

// These are the limits and the default batch size of a [Traffic].
const (
	// MaxDuration is the longest run, 100 years. An int64 of nanoseconds holds 292 years, so the sum of two times fits.
	MaxDuration = 100 * 365 * 24 * time.Hour
	// MinRate is the lowest rate in records/s, which is one record in about 12 days. A lower rate is taken to be a mistake.
	MinRate = 1e-6
	// MaxRate is the highest rate in records/s. It is one record per nanosecond, which is the resolution of the times.
	MaxRate = 1e9
	// MaxCountedRecords is the most records of a run whose keys must be found by generating them all, as for a key with a time
	// bucket. They take a few minutes.
	MaxCountedRecords = 1_000_000_000
	// MaxDerivedKeys is the most distinct keys that such a run may have, unless it is a replay. They take about 2.5 GB.
	MaxDerivedKeys = 30_000_000

	// The limits on Producers and BatchSize are far above any need. They turn a mistyped number into an error before memory
	// runs out.
	maxProducers = 1 << 20
	maxBatchSize = 1 << 20

	// DefaultBatchSize is the default for [Traffic.BatchSize], in records. It affects only the speed: larger batches need
	// fewer calls, but fit less well in the CPU's caches.
	DefaultBatchSize = 4096
)

// A Population is a number of users, tenants or groups, and says how unequal they are. Only Count is required:
//
//	traffic.Population{Count: 1000}                                      // All members are equal.
//	traffic.Population{Count: 1000, Distribution: traffic.Zipf{S: 1.05}} // They follow Zipf's law.
//	traffic.Population{Count: 1000, Top: 0.2}                            // The largest has 20% of the records.
type Population struct {
	// Count is the number of members, from 1 to [keytable.MaxKeys].
	Count int
	// Distribution gives each member a weight. The default is [Uniform]. For users, the weight is a share of the records. For
	// tenants and groups, it is a share of the users, who are assigned at random. The tenant with the most users therefore
	// need not have the most records.
	Distribution Distribution

	// Top is the share of the base traffic that the largest user or tenant sends, from 1/Count to 1. The other members then
	// follow Zipf's law; see [FitZipf]. Top cannot be combined with Distribution, and groups cannot have it.
	Top float64
	// EqualOthers gives all members except the largest the same share, instead of following Zipf's law. It requires Top.
	EqualOthers bool
}

// Shape returns the distribution that applies: Distribution if it is set, otherwise one that is fitted to Top, and [Uniform]
// if neither is set.
func (p Population) Shape() Distribution {
	if p.Distribution != nil {
		return p.Distribution
	}
	if p.EqualOthers {
		return oneAmongEqual(p.Count, p.Top)
	}
	return FitZipf(p.Count, p.Top)
}

// weights returns the share of each member, largest first.
func (p Population) weights() ([]float64, error) {
	return KeySpace{Distribution: p.Shape(), KeyCount: p.Count}.Weights()
}

// Sessions sets the length of a session, for traffic whose key or order uses [BySession]. A session is a fixed number of
// consecutive records of one user. That user's next record starts a new session.
type Sessions struct {
	Records int // the number of records in one session, at least 1
}

// A HotKey adds records for one user, tenant or group, on top of [Traffic.Rate]. This one is a bot that starts after a minute,
// and sends 2,000 records/s until the end of the run:
//
//	traffic.HotKey{Key: "bot", Rate: 2000, From: time.Minute}
//
// Key and Rate are required, and the period must lie within the run.
type HotKey struct {
	// Key is the name of a user (such as "user-8831" or a recorded key), a tenant ("tenant-2") or a group. Any other name adds
	// a new user. The users of a tenant or a group share the extra records in proportion to their weights. Like all records,
	// the extra ones get their record key from [Traffic.Key], which by default is the user's name.
	//
	// Unlike other generated keys, a key that is named here keeps its name in simulations and plans. The package comment has
	// the exact rule.
	Key  string
	Rate float64       // the additional records/s, from MinRate to MaxRate
	From time.Duration // when the extra records start, since the start of the run; the default is 0
	To   time.Duration // when they end, since the start of the run; the default, 0, means the end of the run

	// Rise is the time after From in which the rate grows from 0 to Rate, and Fade is the time before To in which it returns
	// to 0. Each ramp has eight equal steps. The default, 0, starts and stops the records at once.
	Rise, Fade time.Duration
}

// Trends adds a series of short-lived hot keys, like topics that trend on a social network. The generator calls them trend-0,
// trend-1 and so on. One starts in each period of length Every, at a random time that depends on the seed. Its rate rises for
// a third of Duration, stays at Rate for a third, and fades for a third. Set all three fields, or none.
type Trends struct {
	Every    time.Duration // the mean time between two new keys; a run can have up to 500 of them
	Duration time.Duration // how long each key receives records
	Rate     float64       // the records/s of each key at its peak, from MinRate to MaxRate
}

// maxTrends limits the memory and time that a stream needs. A trend has up to 17 periods with a constant rate (eight up, one
// at the peak and eight down), and each of those is generated separately, with its own buffer.
const maxTrends = 500

// Validate returns a [*finding.FieldError] that names the first invalid field, or nil. It does not check the record counts in
// Keys, so [Traffic.Open] can still fail, for example if they are all 0.
func (t Traffic) Validate() error {
	// The order matters, because later checks rely on earlier ones. For example, checkHot needs the length of the run, and a
	// replay has a length only if its trace is valid.
	for _, check := range []func() *finding.FieldError{
		t.checkUsers, t.checkTrace, t.checkTime, t.checkKeys, t.checkHot, t.checkTrends, t.checkRecords,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// checkUsers requires exactly one of Users and Keys, because with both it would be unclear whose records to send. It then
// checks each population by itself, and that the largest user fits into the largest tenant.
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

// check validates the count and the distribution of the population in the given field of a Traffic. An error suggests example
// as the count.
func (p Population) check(field, example string) *finding.FieldError {
	if p.Count < 1 || p.Count > keytable.MaxKeys {
		return finding.Invalid(field+".Count", "use a value such as "+example, "%d must be from 1 to %d", p.Count,
			keytable.MaxKeys)
	}
	return checkDistribution(field+".Distribution", p.Shape())
}

// checkDistribution returns an error that names the Go field of the first invalid parameter, such as Users.Distribution.S. It
// suggests a Go value, because the suggestion from validate is written for the text form, such as zipf:1.05.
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

// checkTime checks Duration, the rate and Arrivals. A replay takes these from its trace, so checkReplay has other rules for
// it.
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
	// The rate and the duration can each be valid, and still give more records than a float64 can count exactly.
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

// arrivals returns Arrivals or its default.
func (t Traffic) arrivals() Arrivals {
	if t.Arrivals == nil {
		return Poisson{}
	}
	return t.Arrivals
}

// shaped reports whether any field adds, removes or changes records when a stream is opened, as Hot or NullShare do. If so, a
// calculation must not read Keys, Trace or Users directly, because it would overlook that field.
func (t Traffic) shaped() bool {
	return len(t.Hot) > 0 || t.Trends != Trends{} || t.NullShare != 0 || t.KeyedBy() != ByUser ||
		t.Tenants != Population{} || t.Sizes != nil || t.Duration != 0 && t.Replays()
}

// AsRecorded reports whether Keys alone describe the load: Keys is set, and no other field changes the shares of the keys or
// their bursts. For example, it is false with Hot, Tenants, a Key template or [Bursts].
func (t Traffic) AsRecorded() bool {
	_, varies := t.arrivals().(varying)
	t.Sizes = nil
	return t.Keys != nil && !t.shaped() && !varies
}

// Replays reports whether the traffic is a replay, which means that it has a Trace, and neither Rate nor PeakRate. A stream
// then sends the recorded records at their times, instead of drawing keys at random.
func (t Traffic) Replays() bool { return t.replay() != nil }

// HasSizes reports whether the records have sizes, either from Sizes or from the recording.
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

// HasTenants reports whether any record has a tenant, either from Tenants or from the recording.
func (t Traffic) HasTenants() bool {
	return t.Tenants.Count > 0 || t.Keys != nil && t.Keys.HasTenants()
}

// checkHot rejects a hot key whose period does not fit into the run. Silently cutting it off would simulate less load than the
// caller asked for.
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

// checkHotRate is like checkRate, and also limits the number of records to what a float64 counts exactly. It assumes that the
// key is hot for the whole run, which can only overstate that number.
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

// checkTrends checks Trends, unless it is the zero value.
func (t Traffic) checkTrends() *finding.FieldError {
	trends, run := t.Trends, t.Length()
	// The division rounds up, so that the period that the error suggests is itself valid.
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

// checkRecords checks NullShare, Producers, BatchSize and Sizes.
func (t Traffic) checkRecords() *finding.FieldError {
	switch {
	// The comparison is negated so that it also rejects NaN.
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
