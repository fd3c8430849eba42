package placement

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/naming"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A Movement describes which keys move when the partition count, client or key encoding changes. Keys that have no
// fixed partition before or after the change, such as null keys, are counted only in Undecided.
//
// For invented keys, the records and bytes that move are means over key names, because a hot key moves or does not.
type Movement struct {
	Input             string          `json:"input"`             // a label that the caller may set
	From              partition.Topic `json:"from"`              // the topic before the change
	To                partition.Topic `json:"to"`                // the topic after the change
	Basis             string          `json:"basis"`             // always "simulated"
	Keys              int             `json:"keys"`              // distinct keys with a partition before and after
	KeysMoved         int             `json:"keysMoved"`         // those whose partition changes
	KeysMovedShare    *float64        `json:"keysMovedShare"`    // nil without keys
	ExpectedShare     *float64        `json:"expectedShare"`     // KeysMovedShare for a uniform hash; nil if unknown
	OptimumShare      float64         `json:"optimumShare"`      // smallest share that must move to stay balanced
	Records           int64           `json:"records"`           // records that belong to Keys
	RecordsMoved      int64           `json:"recordsMoved"`      // records that belong to moved keys
	RecordsMovedShare *float64        `json:"recordsMovedShare"` // of all records, also those without a key; nil without Records
	Bytes             int64           `json:"bytes"`             // 0 if unknown
	BytesMoved        int64           `json:"bytesMoved"`        // bytes that belong to moved keys
	Tenants           int             `json:"tenants"`           // 0 if unknown
	TenantsTouched    int             `json:"tenantsTouched"`    // tenants with at least one moved key
	CleanSplit        bool            `json:"cleanSplit"`        // see partition.Change.CleanSplit
	SameMapping       bool            `json:"sameMapping"`       // client and encoding are equivalent on both sides
	TopMoved          []MovedKey      `json:"topMoved"`          // heaviest first
	Flow              []Flow          `json:"flow"`              // non-empty flows, sorted by From and To
	Undecided         []UndecidedFlow `json:"undecided"`         // keys without a fixed partition, by rule
	Effects           *Effects        `json:"effects"`           // nil for systems without topics

	Findings []finding.Finding `json:"findings,omitempty"` // doubts about the traffic, and risks of the change
}

// A Flow counts the keys and records with a given old and new partition.
type Flow struct {
	From    int   `json:"from"`    // partition before the change
	To      int   `json:"to"`      // partition after the change; may equal From
	Keys    int   `json:"keys"`    // number of distinct keys
	Records int64 `json:"records"` // records of those keys
}

// A MovedKey is a key that changes partition.
type MovedKey struct {
	Key     partition.Name `json:"key"`     // as text, before the key encoding
	Records int64          `json:"records"` // number of records with this key
	Share   float64        `json:"share"`   // fraction of Movement.Records
	From    int            `json:"from"`    // partition before the change
	To      int            `json:"to"`      // partition after the change
}

// An UndecidedFlow counts keys that the old or the new client does not hash, such as null keys.
// From and To name how each client places them, for example "sticky".
type UndecidedFlow struct {
	From    string `json:"from"`    // the old client's [partition.Rule]
	To      string `json:"to"`      // the new client's rule
	Keys    int    `json:"keys"`    // distinct keys, of which null counts as one
	Records int64  `json:"records"` // records of those keys
}

// A ChurnSweep compares key movement over a range of larger partition counts.
type ChurnSweep struct {
	Input   string          `json:"input"`   // a label that the caller may set
	From    partition.Topic `json:"from"`    // the topic today
	To      partition.Topic `json:"to"`      // with the largest count
	Basis   string          `json:"basis"`   // always "simulated"
	Keys    int             `json:"keys"`    // distinct keys with a partition before and after
	Records int64           `json:"records"` // records of those keys
	Counts  []SweepPoint    `json:"counts"`  // least movement first

	Findings []finding.Finding `json:"findings,omitempty"` // doubts about the traffic, and risks of the largest change
}

// A SweepPoint summarises the [Movement] for one target count.
type SweepPoint struct {
	Partitions        int      `json:"partitions"`        // the new partition count
	ExpectedShare     *float64 `json:"expectedShare"`     // KeysMovedShare for a uniform hash; nil if unknown
	OptimumShare      float64  `json:"optimumShare"`      // smallest share that must move to stay balanced
	KeysMoved         int      `json:"keysMoved"`         // distinct keys whose partition changes
	KeysMovedShare    *float64 `json:"keysMovedShare"`    // fraction of ChurnSweep.Keys; nil without keys
	RecordsMoved      int64    `json:"recordsMoved"`      // records that belong to moved keys
	RecordsMovedShare *float64 `json:"recordsMovedShare"` // of all records; nil without ChurnSweep.Records
	CleanSplit        bool     `json:"cleanSplit"`        // see partition.Change.CleanSplit
}

// ChurnOptions configures [Churns] and [SweepChurn]. The zero value is valid.
type ChurnOptions struct {
	Effects  EffectParameters // the inputs for Movement.Effects
	Progress func()           // if set, called after each partition count

	// Consumer is the library of the consumers. The default is that of today's client.
	Consumer *partition.Library
}

// Churn reports which keys of t move in a change. Recorded keys must be serialised in the encoding of change.From.
//
// It fails if t is nil or invalid, a client does not allow its partition count or has a [*partition.Fault], a key does
// not fit the new encoding, or ctx ends.
func Churn(ctx context.Context, t *traffic.Traffic, change partition.Change) (*Movement, error) {
	movements, err := Churns(ctx, t, change, []int{change.To.Partitions}, ChurnOptions{})
	if err != nil {
		return nil, err
	}
	return movements[0], nil
}

// Churns is like [Churn] for each of the counts in place of change.To.Partitions, and hashes the keys only once.
func Churns(
	ctx context.Context, t *traffic.Traffic, change partition.Change, counts []int, o ChurnOptions,
) (movements []*Movement, err error) {
	defer partition.Recover(&err)
	if ctx == nil {
		return nil, finding.Invalid("ctx", "", "is missing")
	}
	if len(counts) == 0 {
		return nil, nil
	}
	change.To.Partitions = counts[0]
	c, err := newChurner(t, change, o)
	if err != nil {
		return nil, err
	}
	for _, m := range counts {
		if err := cmp.Or(ctx.Err(), check(c.to.Resized(m))); err != nil {
			return nil, err
		}
		movements = append(movements, c.churn(m))
		c.Progress()
	}
	return movements, nil
}

// A churner holds what does not depend on the new partition count.
type churner struct {
	ChurnOptions
	from, to partition.Topic
	keys     *partition.KeyTable
	origin   *traffic.Origin       // nil for recorded keys
	findings []finding.Finding     // of the traffic
	today    *partition.Digests    // hashes under the old mapping
	digests  *partition.Digests    // hashes under the new mapping
	before   []partition.Placement // old partition of each key
	after    []partition.Placement // new partition of each key, for the latest count

	load    func() *keyload.Traffic // at Effects.Rate; it is calculated on the first call
	namings *naming.Namings         // nil for real keys
}

func newChurner(t *traffic.Traffic, change partition.Change, o ChurnOptions) (*churner, error) {
	from, to := change.From.WithDefaults(), change.To.WithDefaults()
	if err := cmp.Or(check(from), check(to)); err != nil {
		return nil, err
	}
	t, err := t.Counted(from, 0, traffic.EveryKey)
	if err != nil {
		return nil, finding.Within("Traffic", err)
	}
	converted := t.Keys
	// A partitioner hashes bytes, and the same key has other bytes in another encoding.
	if from.Encoding != to.Encoding {
		texts, err := t.Keys.Decode(from.Encoding)
		if err == nil {
			converted, err = texts.Encode(to.Encoding)
		}
		if err != nil {
			return nil, fmt.Errorf("convert the keys from %v to %v: %w", from.Encoding, to.Encoding, err)
		}
	}
	if o.Progress == nil {
		o.Progress = func() {}
	}
	c := &churner{
		ChurnOptions: o, from: from, to: to, keys: t.Keys, origin: t.Origin, findings: t.FindingsOn(from),
		digests: partition.NewDigests(converted, to.Client.ForEncoding(to.Encoding)),
		before:  make([]partition.Placement, t.Keys.Len()),
		after:   make([]partition.Placement, t.Keys.Len()),
	}
	c.today = partition.NewDigests(t.Keys, from.Client.ForEncoding(from.Encoding))
	c.today.Place(c.before, from.Partitions)
	c.load = sync.OnceValue(func() *keyload.Traffic { return keyload.OfCounts(t.Keys, c.today, false, cmp.Or(o.Effects.Rate, 1)) })
	c.namings = namingsOf(t, from.Encoding, c.load)
	return c, nil
}

func (c *churner) change(m int) partition.Change {
	return partition.Change{From: c.from, To: c.to.Resized(m)}
}

// churn returns the movement to m partitions.
func (c *churner) churn(m int) *Movement {
	c.digests.Place(c.after, m)
	change := c.change(m)
	r := &Movement{
		From: change.From, To: change.To, Basis: "simulated",
		ExpectedShare: finite(change.Expected()), OptimumShare: change.Optimum(),
		CleanSplit: change.CleanSplit(), SameMapping: change.From.SameMapping(c.to),
	}
	flows := map[[2]partition.Placement]Flow{}
	undecided := map[[2]partition.Rule]UndecidedFlow{}
	touched := map[string]bool{} // true if any of the tenant's keys moves
	for i, before := range c.before {
		after, records := c.after[i], c.keys.Records(i)
		if !before.Decided() || !after.Decided() {
			rules := [2]partition.Rule{before.Rule(), after.Rule()}
			u := undecided[rules]
			u.Keys += c.keys.Represents(i)
			u.Records += records
			undecided[rules] = u
			continue
		}
		cell := [2]partition.Placement{before, after}
		f := flows[cell]
		f.Keys += c.keys.Represents(i)
		f.Records += records
		flows[cell] = f

		moved := before != after
		r.Keys += c.keys.Represents(i)
		r.Records += records
		r.Bytes += c.keys.Bytes(i)
		if moved {
			r.KeysMoved += c.keys.Represents(i)
			r.RecordsMoved += records
			r.BytesMoved += c.keys.Bytes(i)
		}
		for load := range c.keys.Tenants(i) {
			if load.Tenant != "" {
				touched[load.Tenant] = touched[load.Tenant] || moved
			}
		}
	}
	for _, moved := range touched {
		r.Tenants++
		if moved {
			r.TenantsTouched++
		}
	}
	r.KeysMovedShare = share(int64(r.KeysMoved), int64(r.Keys))
	r.RecordsMovedShare = c.shareOfAll(r.RecordsMoved, r.Records)
	r.Flow = flowList(flows)
	r.Undecided = undecidedList(undecided)
	r.TopMoved = c.topMoved(r.Records)
	if hasTopics(c.from.Client) && hasTopics(c.to.Client) {
		r.Effects = effects(r, c.Effects)
	}
	c.addSwitch(r)
	r.Findings = c.findingsOf(change, r.Records)
	return r
}

// topMoved lists the largest moved keys. Ties keep input order.
func (c *churner) topMoved(total int64) []MovedKey {
	// Keys that do not move get the weight -1, so they rank last and can be removed afterwards.
	weight := func(i int) int64 {
		if before, after := c.before[i], c.after[i]; before == after || !before.Decided() || !after.Decided() || c.keys.IsUnlisted(i) {
			return -1
		}
		return Records.Of(c.keys.Counted(i))
	}
	top := slices.DeleteFunc(traffic.Largest(topKeys, len(c.before), weight), func(i int) bool { return weight(i) < 0 })
	list := make([]MovedKey, len(top))
	for at, i := range top {
		list[at] = MovedKey{
			Key: c.keys.Name(i, c.from.Encoding), Records: weight(i),
			From: int(c.before[i]), To: int(c.after[i]),
		}
		if total > 0 {
			list[at].Share = float64(list[at].Records) / float64(total)
		}
	}
	return list
}

// SweepChurn evaluates growth to every partition count up to largest.To.Partitions. It sorts the counts by the
// expected share of moved keys, or by the actual number if no formula applies. It fails as [Churn] does.
func SweepChurn(
	ctx context.Context, t *traffic.Traffic, largest partition.Change, o ChurnOptions,
) (_ *ChurnSweep, err error) {
	defer partition.Recover(&err)
	c, err := newChurner(t, largest, o)
	if err != nil {
		return nil, err
	}
	r := &ChurnSweep{From: c.from, To: c.to, Basis: "simulated", Counts: []SweepPoint{}}
	for m := c.from.Partitions + 1; m <= c.to.Partitions; m++ {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		change := c.change(m)
		c.digests.Place(c.after, m)
		count := SweepPoint{
			Partitions: m, ExpectedShare: finite(change.Expected()),
			OptimumShare: change.Optimum(), CleanSplit: change.CleanSplit(),
		}
		r.Keys, r.Records = 0, 0
		for i, before := range c.before {
			after := c.after[i]
			if !before.Decided() || !after.Decided() {
				continue
			}
			r.Keys += c.keys.Represents(i)
			r.Records += c.keys.Records(i)
			if before != after {
				count.KeysMoved += c.keys.Represents(i)
				count.RecordsMoved += c.keys.Records(i)
			}
		}
		if c.namings != nil && r.Keys > 0 {
			count.RecordsMoved = c.meanMoved(count)
		}
		count.KeysMovedShare = share(int64(count.KeysMoved), int64(r.Keys))
		count.RecordsMovedShare = c.shareOfAll(count.RecordsMoved, r.Records)
		r.Counts = append(r.Counts, count)
		c.Progress()
	}
	r.Findings = c.findingsOf(c.change(c.to.Partitions), r.Records)
	// The expected share does not depend on the luck of these particular keys, so it also holds for future keys.
	slices.SortStableFunc(r.Counts, func(a, b SweepPoint) int {
		if a.ExpectedShare != nil && b.ExpectedShare != nil {
			return cmp.Compare(*a.ExpectedShare, *b.ExpectedShare)
		}
		return cmp.Compare(a.KeysMoved, b.KeysMoved)
	})
	return r, nil
}

// meanMoved is a quick form of the mean over names, for the many counts of a sweep. Under a uniform hash, the records of an
// invented key move with the expected share. The keys must have been placed on the count.
func (c *churner) meanMoved(count SweepPoint) int64 {
	if count.ExpectedShare == nil {
		return count.RecordsMoved
	}
	var moved float64
	for key, before := range c.before {
		switch records := float64(c.keys.Records(key)); {
		case !before.Decided() || !c.after[key].Decided():
		case c.origin.Invents(key) && key != c.keys.NullIndex():
			moved += records * *count.ExpectedShare
		case before != c.after[key]:
			moved += records
		}
	}
	return int64(math.Round(moved))
}

// shareOfAll returns moved records as a share of all records, or nil if none has a partition on both sides.
func (c *churner) shareOfAll(moved, placed int64) *float64 {
	if placed == 0 {
		return nil
	}
	all, _ := c.keys.Total()
	return share(moved, all)
}

// share returns part / all, or nil if all is 0.
func share(part, all int64) *float64 { return finite(float64(part) / float64(all)) }

func flowList(flows map[[2]partition.Placement]Flow) []Flow {
	list := make([]Flow, 0, len(flows))
	for cell, f := range flows {
		f.From = int(cell[0])
		f.To = int(cell[1])
		list = append(list, f)
	}
	slices.SortFunc(list, func(a, b Flow) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return list
}

func undecidedList(undecided map[[2]partition.Rule]UndecidedFlow) []UndecidedFlow {
	list := []UndecidedFlow{}
	// Walking through the rules, and not through the map, gives the list a fixed order.
	for from := range partition.Refused + 1 {
		for to := range partition.Refused + 1 {
			if u, ok := undecided[[2]partition.Rule{from, to}]; ok {
				u.From = from.String()
				u.To = to.String()
				list = append(list, u)
			}
		}
	}
	return list
}

// findingsOf returns the findings of a change in which the given number of records has a partition on both sides.
//
// Some changes cannot be made in place. Kafka cannot remove partitions from a topic, and Flink cannot restore keyed
// state into another number of key groups.
func (c *churner) findingsOf(change partition.Change, placed int64) []finding.Finding {
	var found []finding.Finding
	from, to := change.From.Client, change.To.Client
	n, m := change.From.Partitions, change.To.Partitions
	switch {
	case from.System != to.System:
		found = append(found, finding.Finding{Code: finding.NeedsNewTopic, Subject: from.System, Other: to.System})
	case m < n && hasTopics(to):
		found = append(found, finding.Finding{Code: finding.NeedsNewTopic, Subject: to.System})
	default:
		found = GrowthFindings(from, c.Consumer, n, m)
	}
	if total, _ := c.keys.Total(); total > placed && !from.IgnoresKey() && !to.IgnoresKey() {
		found = append(found, finding.Finding{Code: finding.UnhashedRecords, Count: total - placed, Total: total})
	}
	for _, client := range []*partition.Client{from, to} {
		if client.IgnoresKey() {
			found = append(found, keysIgnored(client))
		} else if client.Caveats != nil {
			found = append(found, finding.Finding{Code: finding.ClientCaveat, Subject: client.Name})
		}
	}
	return finding.Merge(c.findings, found)
}

// GrowthFindings returns the risks of changing a topic from one partition count to another. It returns nil unless
// the count grows and the client is a Kafka client. A nil consumer means that consumers use the client's library.
//
// The risk depends on the consumers: with auto.offset.reset=latest, a group skips the records that reach a new
// partition before the group has discovered it.
func GrowthFindings(client *partition.Client, consumer *partition.Library, from, to int) []finding.Finding {
	if client.System != "Kafka" || to <= from {
		return nil
	}
	return []finding.Finding{{Code: finding.AddsPartitions, Subject: cmp.Or(consumer, client.Library()).Name}}
}

// hasTopics reports whether the client's system leaves existing records in place after a resize.
func hasTopics(client *partition.Client) bool {
	return client.System == "Kafka" || client.System == "Pulsar"
}
