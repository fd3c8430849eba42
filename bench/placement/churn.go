package placement

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Churn describes which keys move when the partition count, client or key encoding changes. Keys that have no
// fixed partition before or after the change, such as null keys, are counted only in Undecided.
type Churn struct {
	Input             string          `json:"input"` // name of the key source
	From              Side            `json:"from"`
	To                Side            `json:"to"`
	Basis             string          `json:"basis"` // always "simulated"
	Keys              int             `json:"keys"`
	KeysMoved         int             `json:"keysMoved"`
	KeysMovedShare    *float64        `json:"keysMovedShare"` // nil without keys
	ExpectedShare     *float64        `json:"expectedShare"`  // KeysMovedShare for a uniform hash; nil if unknown
	OptimumShare      float64         `json:"optimumShare"`   // smallest share that must move to stay balanced
	Records           int64           `json:"records"`
	RecordsMoved      int64           `json:"recordsMoved"` // records that belong to moved keys
	RecordsMovedShare *float64        `json:"recordsMovedShare"`
	Bytes             int64           `json:"bytes"` // 0 if unknown
	BytesMoved        int64           `json:"bytesMoved"`
	Tenants           int             `json:"tenants"`        // 0 if unknown
	TenantsTouched    int             `json:"tenantsTouched"` // tenants with at least one moved key
	CleanSplit        bool            `json:"cleanSplit"`     // see partition.Change.CleanSplit
	SameMapping       bool            `json:"sameMapping"`    // client and encoding are equivalent on both sides
	TopMoved          []MovedKey      `json:"topMoved"`       // heaviest first
	Flow              []Flow          `json:"flow"`           // non-empty flows, sorted by From and To
	Undecided         []UndecidedFlow `json:"undecided"`
	Effects           *Effects        `json:"effects"` // nil for systems without topics
	Warnings          []string        `json:"warnings"`
}

// A Side is the configuration before or after a change.
type Side struct {
	Client      string `json:"client"`
	Partitions  int    `json:"partitions"`
	KeyEncoding string `json:"keyEncoding"`
	Unit        string `json:"unit"` // partition, shard, node or subtask
}

// A Flow counts the keys and records with a given old and new partition.
type Flow struct {
	From    int   `json:"from"`
	To      int   `json:"to"`
	Keys    int   `json:"keys"`
	Records int64 `json:"records"`
}

// A MovedKey is a key that changes partition.
type MovedKey struct {
	partition.KeyText
	Records int64   `json:"records"`
	Share   float64 `json:"share"` // fraction of Churn.Records
	From    int     `json:"from"`
	To      int     `json:"to"`
}

// An UndecidedFlow counts keys that the old or the new client does not hash, such as null keys.
// From and To name how each client places them, for example "sticky".
type UndecidedFlow struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Keys    int    `json:"keys"`
	Records int64  `json:"records"`
}

// A ChurnSweep compares key movement over a range of larger partition counts.
type ChurnSweep struct {
	Input    string       `json:"input"` // name of the key source
	From     Side         `json:"from"`
	To       Mapping      `json:"to"`
	Largest  int          `json:"largest"`
	Basis    string       `json:"basis"` // always "simulated"
	Keys     int          `json:"keys"`
	Records  int64        `json:"records"`
	Counts   []SweepPoint `json:"counts"` // least movement first
	Warnings []string     `json:"warnings"`
}

// A Mapping names a client and key encoding.
type Mapping struct {
	Client      string `json:"client"`
	KeyEncoding string `json:"keyEncoding"`
}

// A SweepPoint summarises the [Churn] for one target count.
type SweepPoint struct {
	Partitions        int      `json:"partitions"`
	ExpectedShare     *float64 `json:"expectedShare"`
	OptimumShare      float64  `json:"optimumShare"`
	KeysMoved         int      `json:"keysMoved"`
	KeysMovedShare    *float64 `json:"keysMovedShare"`
	RecordsMoved      int64    `json:"recordsMoved"`
	RecordsMovedShare *float64 `json:"recordsMovedShare"`
	CleanSplit        bool     `json:"cleanSplit"`
}

// A Churner compares key placement before and after a change. It hashes the keys once for all
// target counts. It is not safe for concurrent use.
type Churner struct {
	// Parameters supplies the inputs for Churn.Effects.
	Parameters EffectParameters

	// Progress, if set, is called after each count in [Churner.Churns] and [Churner.Sweep].
	Progress func()

	from            partition.Topic
	to              partition.Topic
	keys            *partition.KeyTable
	displayEncoding partition.KeyEncoding // decodes keys for display
	digests         *partition.Digests    // hashes under the new mapping
	before          []partition.Placement // old partition of each key
	after           []partition.Placement // new partition of each key, for the latest target count
}

// NewChurner encodes and hashes raw keys for the old and new configurations. If both use the same encoding, keys
// that encode to the same bytes, such as 7 and 07 in int64, are merged. A key that cannot be encoded is an error.
func NewChurner(texts *partition.KeyTable, from, to partition.Topic) (*Churner, error) {
	c := &Churner{from: from, to: to, keys: texts}
	if err := from.Client.Allows(from.Partitions); err != nil {
		return nil, err
	}
	source := texts
	if from.Encoding == to.Encoding && from.Encoding != partition.Raw {
		merged, err := merge(texts, from.Encoding)
		if err != nil {
			return nil, err
		}
		c.keys, c.displayEncoding, source = merged, from.Encoding, merged
	} else {
		var err error
		if source, err = encode(texts, from.Encoding); err != nil {
			return nil, err
		}
	}
	c.before = make([]partition.Placement, source.Len())
	partition.NewDigests(source, from.Client.ForEncoding(from.Encoding)).Place(c.before, from.Partitions)

	if from.Encoding != to.Encoding {
		var err error
		if source, err = encode(texts, to.Encoding); err != nil {
			return nil, err
		}
	}
	c.digests = partition.NewDigests(source, to.Client.ForEncoding(to.Encoding))
	c.after = make([]partition.Placement, source.Len())
	return c, nil
}

// NewResizer is like [NewChurner] for a change of only the partition count. The keys are already encoded.
func NewResizer(keys *partition.KeyTable, from partition.Topic) *Churner {
	c := &Churner{
		from: from, to: from, keys: keys, displayEncoding: from.Encoding,
		digests: partition.NewDigests(keys, from.Client.ForEncoding(from.Encoding)),
		before:  make([]partition.Placement, keys.Len()), after: make([]partition.Placement, keys.Len()),
	}
	c.digests.Place(c.before, from.Partitions)
	return c
}

// encode encodes the keys and preserves their indexes.
func encode(texts *partition.KeyTable, encoding partition.KeyEncoding) (*partition.KeyTable, error) {
	if encoding == partition.Raw {
		return texts, nil
	}
	keys, err := texts.Encode(encoding)
	if err != nil {
		return nil, fmt.Errorf("key encoding %s: %w", encoding, err)
	}
	return keys, nil
}

// merge encodes the keys and combines any that become equal.
func merge(texts *partition.KeyTable, encoding partition.KeyEncoding) (*partition.KeyTable, error) {
	keys, err := encode(texts, encoding)
	if texts.Sampling() != nil {
		return keys, err // Equal keys would change only the numbers of keys, which are estimates.
	}
	counter := traffic.NewCounter()
	for i := 0; err == nil && i < keys.Len(); i++ {
		_, err = counter.PutFrom(keys.Key(i), texts, i)
	}
	return counter.Table(), err
}

func (c *Churner) change(m int) partition.Change {
	return partition.Change{From: c.from, To: c.to.Resized(m)}
}

// Churn reports which keys move when the topic changes to m partitions, where 1 ≤ m ≤ [partition.MaxPartitions].
func (c *Churner) Churn(m int) *Churn {
	c.digests.Place(c.after, m)
	change := c.change(m)
	r := &Churn{
		From: SideOf(c.from), To: SideOf(change.To), Basis: "simulated",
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
	r.RecordsMovedShare = share(r.RecordsMoved, r.Records)
	r.Flow = flowList(flows)
	r.Undecided = undecidedList(undecided)
	r.TopMoved = c.topMoved(r.Records)
	if hasTopics(c.from.Client) && hasTopics(c.to.Client) {
		r.Effects = effects(r, c.Parameters)
	}
	r.Warnings = changeWarnings(change, r.Undecided)
	return r
}

// topMoved lists the largest moved keys. Ties keep input order.
func (c *Churner) topMoved(total int64) []MovedKey {
	weight := func(i int) int64 {
		if before, after := c.before[i], c.after[i]; before == after || !before.Decided() || !after.Decided() {
			return -1
		}
		return Records.Of(c.keys.Counted(i))
	}
	top := slices.DeleteFunc(heaviestKeys(len(c.before), TopKeys, weight), func(i int) bool { return weight(i) < 0 })
	list := make([]MovedKey, len(top))
	for at, i := range top {
		list[at] = MovedKey{
			KeyText: c.keys.Text(i, c.displayEncoding), Records: weight(i),
			From: int(c.before[i]), To: int(c.after[i]),
		}
		if total > 0 {
			list[at].Share = float64(list[at].Records) / float64(total)
		}
	}
	return list
}

// Sweep evaluates growth to every partition count up to largest. It sorts the counts by the
// expected share of moved keys, or by the actual number if no formula applies. It calls stop
// before each count and returns its error, if any.
func (c *Churner) Sweep(largest int, stop func() error) (*ChurnSweep, error) {
	r := &ChurnSweep{
		From: SideOf(c.from), To: Mapping{c.to.Client.Name, c.to.Encoding.String()}, Largest: largest,
		Basis: "simulated", Counts: []SweepPoint{},
		Warnings: []string{},
	}
	if c.from.Client.System == c.to.Client.System {
		r.Warnings = append(r.Warnings, GrowthWarnings(c.to.Client, c.from.Partitions, largest)...)
	}
	for m := c.from.Partitions + 1; m <= largest; m++ {
		if err := stop(); err != nil {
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
		count.KeysMovedShare = share(int64(count.KeysMoved), int64(r.Keys))
		count.RecordsMovedShare = share(count.RecordsMoved, r.Records)
		r.Counts = append(r.Counts, count)
		if c.Progress != nil {
			c.Progress()
		}
	}
	if total, _ := c.keys.Total(); total > r.Records {
		r.Warnings = append(r.Warnings, fmt.Sprintf("The shares leave out %s without a fixed partition, such as null keys.",
			units.Plural(total-r.Records, "record")))
	}
	slices.SortStableFunc(r.Counts, func(a, b SweepPoint) int {
		if a.ExpectedShare != nil && b.ExpectedShare != nil {
			return cmp.Compare(*a.ExpectedShare, *b.ExpectedShare)
		}
		return cmp.Compare(a.KeysMoved, b.KeysMoved)
	})
	return r, nil
}

// SideOf converts a configuration to its JSON form.
func SideOf(s partition.Topic) Side {
	return Side{Client: s.Client.Name, Partitions: s.Partitions, KeyEncoding: s.Encoding.String(), Unit: s.Client.Unit}
}

// share returns part / all, or nil if all is 0.
func share(part, all int64) *float64 { return finite(float64(part) / float64(all)) }

func flowList(flows map[[2]partition.Placement]Flow) []Flow {
	list := make([]Flow, 0, len(flows))
	for cell, f := range flows {
		f.From, f.To = int(cell[0]), int(cell[1])
		list = append(list, f)
	}
	slices.SortFunc(list, func(a, b Flow) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return list
}

func undecidedList(undecided map[[2]partition.Rule]UndecidedFlow) []UndecidedFlow {
	list := []UndecidedFlow{}
	for from := range partition.Refused + 1 {
		for to := range partition.Refused + 1 {
			if u, ok := undecided[[2]partition.Rule{from, to}]; ok {
				u.From, u.To = from.String(), to.String()
				list = append(list, u)
			}
		}
	}
	return list
}

func changeWarnings(change partition.Change, undecided []UndecidedFlow) []string {
	list := []string{}
	from, to := change.From.Client, change.To.Client
	if change.To.Partitions < change.From.Partitions && hasTopics(to) {
		list = append(list, to.System+" cannot reduce a partition count. This change needs a new topic.")
	}
	if from.System != to.System {
		list = append(list, fmt.Sprintf("%s and %s are different systems, so this change needs a data migration.",
			from.System, to.System))
	} else {
		list = append(list, GrowthWarnings(to, change.From.Partitions, change.To.Partitions)...)
	}
	for _, u := range undecided {
		list = append(list, fmt.Sprintf("Excluded %s with %s not partitioned by key (before: %s, after: %s).",
			units.Plural(u.Keys, "key"), units.Plural(u.Records, "record"), u.From, u.To))
	}
	for _, client := range slices.Compact([]*partition.Client{from, to}) {
		for _, caveat := range client.Caveats {
			list = append(list, client.Name+": "+caveat)
		}
	}
	if from.System == "Flink" && to.System == "Flink" && change.From.Partitions != change.To.Partitions &&
		partition.FlinkKeyGroups(change.From.Partitions) != partition.FlinkKeyGroups(change.To.Partitions) {
		list = append(list,
			"Flink's default key-group count changes. A job restored from a savepoint keeps its count, so fewer keys move.")
	}
	return list
}

// GrowthWarnings returns the risks of changing a topic from one partition count to another, and the steps that avoid
// them. It returns nil unless the count grows and the client is a Kafka client.
func GrowthWarnings(client *partition.Client, from, to int) []string {
	if client.System != "Kafka" || to <= from {
		return nil
	}
	return []string{GrowthWarning}
}

// GrowthWarning is the warning that [GrowthWarnings] returns.
const GrowthWarning = "Adding partitions can lose records. With auto.offset.reset=latest (Java's default), a group skips " +
	"what reaches a new partition before the group discovers it, which can take 5 minutes. " +
	"First check that every partition has a committed offset, then restart the consumers with " +
	`auto.offset.reset=earliest, and only then add partitions. See "keyspread guide add-partitions".`

// hasTopics reports whether the client's system leaves existing records in place after a resize.
func hasTopics(client *partition.Client) bool {
	return client.System == "Kafka" || client.System == "Pulsar"
}

// Churns calls [Churner.Churn] for each target count. It fails if the new client does not support
// a count, or if ctx ends.
func (c *Churner) Churns(ctx context.Context, targets []int) (results []*Churn, err error) {
	for _, m := range targets {
		if err := cmp.Or(ctx.Err(), c.to.Client.Allows(m)); err != nil {
			return nil, err
		}
		results = append(results, c.Churn(m))
		if c.Progress != nil {
			c.Progress()
		}
	}
	return results, nil
}
