package placement

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A Movement describes which keys move when the partition count, client or key encoding changes. Keys that have no
// fixed partition before or after the change, such as null keys, are counted only in Undecided. If the client gives null
// keys a partition, they are counted only in Flow.
//
// For generated keys, the keys, records and bytes that move are means over key names, because a hot key moves or does not.
type Movement struct {
	Input          string          `json:"input"` // a label that the caller may set
	From           partition.Topic `json:"from"`  // the topic before the change
	To             partition.Topic `json:"to"`    // the topic after the change
	Basis          string          `json:"basis"` // always "simulated"
	Keys           int             `json:"keys"`  // distinct keys with a partition before and after
	Moved                          // the keys whose partition changes
	ExpectedShare  *float64        `json:"expectedShare"`  // KeysMovedShare for a uniform hash; nil if unknown
	OptimumShare   float64         `json:"optimumShare"`   // smallest share that must move to stay balanced
	Records        int64           `json:"records"`        // records that belong to Keys
	Bytes          int64           `json:"bytes"`          // 0 if unknown
	BytesMoved     int64           `json:"bytesMoved"`     // bytes that belong to moved keys
	Tenants        int             `json:"tenants"`        // 0 if unknown
	TenantsTouched int             `json:"tenantsTouched"` // tenants with at least one moved key
	CleanSplit     bool            `json:"cleanSplit"`     // see partition.Change.CleanSplit
	SameMapping    bool            `json:"sameMapping"`    // client and encoding are equivalent on both sides
	TopMoved       []MovedKey      `json:"topMoved"`       // heaviest first
	Flow           []Flow          `json:"flow"`           // non-empty flows, sorted by From and To
	Undecided      []UndecidedFlow `json:"undecided"`      // keys without a fixed partition, by rule
	Effects        *Effects        `json:"effects"`        // nil for systems without topics

	Findings []finding.Finding `json:"findings,omitempty"` // doubts about the traffic, and risks of the change
}

// Moved says how many keys have a record on another partition after a change. The shares are nil if no key, or no record
// with a key, has a partition before and after.
type Moved struct {
	KeysMoved         int      `json:"keysMoved"`         // distinct keys
	KeysMovedShare    *float64 `json:"keysMovedShare"`    // of the keys with a partition before and after
	RecordsMoved      int64    `json:"recordsMoved"`      // records that belong to moved keys
	RecordsMovedShare *float64 `json:"recordsMovedShare"` // of all records, also those without a key
}

func movedOf(m keyload.Moved) Moved {
	moved := Moved{KeysMoved: int(math.Round(m.KeysMoved)), RecordsMoved: int64(math.Round(m.RecordsMoved))}
	if m.Keys > 0 {
		moved.KeysMovedShare = new(m.KeyShare())
	}
	if m.Records > 0 {
		moved.RecordsMovedShare = new(m.RecordShare())
	}
	return moved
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
	Partitions    int      `json:"partitions"`    // the new partition count
	ExpectedShare *float64 `json:"expectedShare"` // KeysMovedShare for a uniform hash; nil if unknown
	OptimumShare  float64  `json:"optimumShare"`  // smallest share that must move to stay balanced
	Moved                  // the keys whose partition changes
	CleanSplit    bool     `json:"cleanSplit"` // see partition.Change.CleanSplit
}

// ChurnOptions configures [Churns] and [SweepChurn]. The zero value is valid.
type ChurnOptions struct {
	Effects  EffectParameters // the inputs for Movement.Effects
	Progress func()           // if set, called after each partition count

	// Consumer is the library of the consumers. The default is that of today's client.
	Consumer *clientlib.Library
}

// Churn reports which keys of t move in a change. Recorded keys must be serialised in the encoding of change.From.
//
// Its errors are those of [Spread] for either topic, and another error if a key does not fit the new encoding.
func Churn(ctx context.Context, t *traffic.Traffic, change partition.Change) (*Movement, error) {
	movements, err := Churns(ctx, t, change, []int{change.To.Partitions}, ChurnOptions{})
	if err != nil {
		return nil, err
	}
	return movements[0], nil
}

// Churns is like [Churn] for each of the counts in place of change.To.Partitions, and hashes the keys only once.
// The errors are those of Churn.
func Churns(
	ctx context.Context, t *traffic.Traffic, change partition.Change, counts []int, o ChurnOptions,
) (movements []*Movement, err error) {
	defer fault.Recover(&err)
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

// Rerouted counts the serialised keys that move if producers switch from one plan's routing to another's. It fails as
// [deploy.Plan.PartitionsOf] does.
func Rerouted(keys *keytable.Table, from, to *deploy.Plan) (Moved, error) {
	before, errBefore := from.PartitionsOf(keys)
	after, errAfter := to.PartitionsOf(keys)
	if err := cmp.Or(errBefore, errAfter); err != nil {
		return Moved{}, err
	}
	all, _ := keys.Total()
	moved := keyload.Moved{All: float64(all)}
	for key := range keys.Len() {
		if before[key] != nil && after[key] != nil && key != keys.NullIndex() {
			chance := keyload.Chance(keyload.Differs(before[key], after[key], to.Partitions))
			moved.Add(float64(keys.Represents(key)), float64(keys.Records(key)), chance)
		}
	}
	return movedOf(moved), nil
}

// A churner holds what does not depend on the new partition count.
type churner struct {
	ChurnOptions
	from, to partition.Topic
	keys     *keytable.Table
	origin   *traffic.Origin       // nil for recorded keys
	findings []finding.Finding     // of the traffic
	today    *keytable.Digests     // hashes under the old mapping
	digests  *keytable.Digests     // hashes under the new mapping
	before   []partition.Placement // old partition of each key
	after    []partition.Placement // new partition of each key, for the latest count

	load    func() *keyload.Traffic // at Effects.Rate; it is calculated on the first call
	keySets *keysets.Sets           // nil for real keys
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
	o.Consumer = cmp.Or(o.Consumer, clientlib.Of(from.Client))
	if o.Progress == nil {
		o.Progress = func() {}
	}
	c := &churner{
		ChurnOptions: o, from: from, to: to, keys: t.Keys, origin: t.Origin, findings: t.FindingsOn(from),
		digests: keytable.NewDigests(converted, to.Client.ForEncoding(to.Encoding)),
		before:  make([]partition.Placement, t.Keys.Len()),
		after:   make([]partition.Placement, t.Keys.Len()),
	}
	c.today = keytable.NewDigests(t.Keys, from.Client.ForEncoding(from.Encoding))
	c.today.Place(c.before, from.Partitions)
	c.load = sync.OnceValue(func() *keyload.Traffic { return keyload.OfCounts(t.Keys, c.today, false, cmp.Or(o.Effects.Rate, 1)) })
	c.keySets = keySetsOf(t, from.Encoding, c.load)
	return c, nil
}

func (c *churner) change(m int) partition.Change {
	return partition.Change{From: c.from, To: c.to.Resized(m)}
}

// placed reports whether a key has a partition today and on the latest count.
func (c *churner) placed(key int) bool { return c.before[key].Decided() && c.after[key].Decided() }

// moves reports whether a key has another partition on the latest count.
func (c *churner) moves(key int) bool {
	return c.before[key] != c.after[key] && c.placed(key) && key != c.keys.NullIndex()
}

// count places the keys on m partitions, and counts those that move. Under a uniform hash, a generated key moves with
// the expected share. The mean over names tends to that share, and would take too long for each count of a sweep.
func (c *churner) count(m int) keyload.Moved {
	c.digests.Place(c.after, m)
	expected := c.change(m).Expected()
	byChance := c.keySets != nil && !math.IsNaN(expected)
	all, _ := c.keys.Total()
	moved, null := keyload.Moved{All: float64(all)}, c.keys.NullIndex()
	for key, before := range c.before {
		if !c.placed(key) || key == null {
			continue
		}
		chance := keyload.Chance(before != c.after[key])
		if byChance && c.origin.IsGenerated(key) {
			chance = expected
		}
		moved.Add(float64(c.keys.Represents(key)), float64(c.keys.Records(key)), chance)
	}
	return moved
}

// churn returns the movement to m partitions.
func (c *churner) churn(m int) *Movement {
	change, moved := c.change(m), c.count(m)
	r := &Movement{
		Keys: int(moved.Keys), Records: int64(moved.Records), Moved: movedOf(moved),
		From: change.From, To: change.To, Basis: "simulated",
		ExpectedShare: finite(change.Expected()), OptimumShare: change.Optimum(),
		CleanSplit: change.CleanSplit(), SameMapping: change.From.SameMapping(c.to),
	}
	flows := map[[2]partition.Placement]Flow{}
	undecided := map[[2]partition.Rule]UndecidedFlow{}
	touched := map[string]bool{} // true if any of the tenant's keys moves
	for i, before := range c.before {
		after, records := c.after[i], c.keys.Records(i)
		if !c.placed(i) {
			rules := [2]partition.Rule{before.Rule(), after.Rule()}
			u := undecided[rules]
			u.From, u.To = rules[0].String(), rules[1].String()
			u.Keys += c.keys.Represents(i)
			u.Records += records
			undecided[rules] = u
			continue
		}
		cell := [2]partition.Placement{before, after}
		f := flows[cell]
		f.From, f.To = int(before), int(after)
		f.Keys += c.keys.Represents(i)
		f.Records += records
		flows[cell] = f
		if i == c.keys.NullIndex() {
			continue
		}
		r.Bytes += c.keys.Bytes(i)
		if c.moves(i) {
			r.BytesMoved += c.keys.Bytes(i)
		}
		for load := range c.keys.Tenants(i) {
			if load.Tenant != "" {
				touched[load.Tenant] = touched[load.Tenant] || c.moves(i)
			}
		}
	}
	for _, moved := range touched {
		r.Tenants++
		if moved {
			r.TenantsTouched++
		}
	}
	r.Flow = inOrder(flows)
	r.Undecided = inOrder(undecided)
	r.TopMoved = c.topMoved(r.Records)
	if hasTopics(c.from.Client) && hasTopics(c.to.Client) {
		r.Effects = effects(r, c.Effects)
	}
	c.addSwitch(r, moved)
	r.Findings = c.findingsOf(change)
	return r
}

// topMoved lists the largest moved keys. Ties keep input order.
func (c *churner) topMoved(total int64) []MovedKey {
	// Keys that do not move get the weight -1, so they rank last and can be removed afterwards.
	weight := func(i int) int64 {
		if !c.moves(i) || c.keys.IsUnlisted(i) {
			return -1
		}
		return Records.Of(c.keys.Counted(i))
	}
	top := slices.DeleteFunc(traffic.Largest(topKeys, len(c.before), weight), func(i int) bool { return weight(i) < 0 })
	list := make([]MovedKey, len(top))
	for at, i := range top {
		list[at] = MovedKey{
			Key: c.keys.Name(i, c.from.Encoding), Records: weight(i), Share: float64(weight(i)) / float64(max(1, total)),
			From: int(c.before[i]), To: int(c.after[i]),
		}
	}
	return list
}

// SweepChurn evaluates growth to every partition count up to largest.To.Partitions. It sorts the counts by the
// expected share of moved keys, or by the actual number if no formula applies. It fails as [Churn] does.
func SweepChurn(
	ctx context.Context, t *traffic.Traffic, largest partition.Change, o ChurnOptions,
) (_ *ChurnSweep, err error) {
	defer fault.Recover(&err)
	c, err := newChurner(t, largest, o)
	if err != nil {
		return nil, err
	}
	r := &ChurnSweep{From: c.from, To: c.to, Basis: "simulated", Counts: []SweepPoint{}}
	for m := c.from.Partitions + 1; m <= c.to.Partitions; m++ {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		change, moved := c.change(m), c.count(m)
		r.Keys, r.Records = int(moved.Keys), int64(moved.Records)
		r.Counts = append(r.Counts, SweepPoint{
			Partitions: m, ExpectedShare: finite(change.Expected()), Moved: movedOf(moved),
			OptimumShare: change.Optimum(), CleanSplit: change.CleanSplit(),
		})
		c.Progress()
	}
	r.Findings = c.findingsOf(c.change(c.to.Partitions))
	// The expected share does not depend on the luck of these particular keys, so it also holds for future keys.
	slices.SortStableFunc(r.Counts, func(a, b SweepPoint) int {
		if a.ExpectedShare != nil && b.ExpectedShare != nil {
			return cmp.Compare(*a.ExpectedShare, *b.ExpectedShare)
		}
		return cmp.Compare(a.KeysMoved, b.KeysMoved)
	})
	return r, nil
}

// inOrder lists flows by where they come from, and then by where they go. The result is never nil.
func inOrder[Place cmp.Ordered, F any](flows map[[2]Place]F) []F {
	list := make([]F, 0, len(flows))
	for _, ends := range slices.SortedFunc(maps.Keys(flows), func(a, b [2]Place) int { return slices.Compare(a[:], b[:]) }) {
		list = append(list, flows[ends])
	}
	return list
}

// findingsOf returns the findings of a change to the latest count.
//
// Some changes cannot be made in place. Kafka cannot remove partitions from a topic, and Flink cannot restore keyed
// state into another number of key groups.
func (c *churner) findingsOf(change partition.Change) []finding.Finding {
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
	var unhashed int64
	for key := range c.before {
		if !c.placed(key) {
			unhashed += c.keys.Records(key)
		}
	}
	if total, _ := c.keys.Total(); unhashed > 0 && !from.IgnoresKey() && !to.IgnoresKey() {
		found = append(found, finding.Finding{Code: finding.UnhashedRecords, Count: unhashed, Total: total})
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
func GrowthFindings(client *partition.Client, consumer *clientlib.Library, from, to int) []finding.Finding {
	if client.System != "Kafka" || to <= from {
		return nil
	}
	return []finding.Finding{{Code: finding.AddsPartitions, Subject: cmp.Or(consumer, clientlib.Of(client)).Name}}
}

// hasTopics reports whether the client's system leaves existing records in place after a resize.
func hasTopics(client *partition.Client) bool {
	return client.System == "Kafka" || client.System == "Pulsar"
}

// Resizes returns the share of the keys that move if a topic grows to each larger count up to last, with unchanged producers.
// It is quick enough for a chart of many counts: for very many keys, a share comes from a sample, unless its count is one of the
// first multiples of today's. The result is nil if the client hashes no key. The errors are those of [SweepChurn].
func Resizes(ctx context.Context, t *traffic.Traffic, today partition.Topic, last int) (_ []metrics.Resize, err error) {
	defer fault.Recover(&err)
	c, err := newChurner(t, partition.Change{From: today, To: today.Resized(last)}, ChurnOptions{})
	if err != nil {
		return nil, err
	}
	asNamed := func(int) *keysets.Sets { return nil }
	resizes := keysets.Resizes(c.load(), keysets.Growth{From: today.Partitions, Last: last, Sets: asNamed})
	for multiple := 2; multiple <= keysets.Multiples; multiple++ {
		to := multiple * today.Partitions
		if resizes == nil || to > last {
			break
		}
		moves, err := Churns(ctx, t, partition.Change{From: today, To: today}, []int{to}, ChurnOptions{})
		if err != nil || moves[0].KeysMovedShare == nil {
			return nil, err
		}
		resizes[to-today.Partitions-1].KeysMovedShare = *moves[0].KeysMovedShare // For generated keys, a mean over their names.
	}
	return resizes, nil
}
