package strategy

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// Salted spreads each hot key over several partitions, by appending a suffix, called a salt, to the key of each record. A
// salted key loses its order, and all other keys keep theirs. The embedded [HotSelection] says which keys are hot.
//
// # Plain salts
//
// By default, a producer appends one of the eight suffixes #0 to #7 at random, and the client hashes the result as usual. Some
// salts then land on the same partition: on a topic of 12 partitions, 8 salts reach about 6.
//
// # Chosen salts
//
// With Chosen, the suffixes are selected so that they hash to the least loaded partitions; see [salting.ChooseSalts]. The
// partitioners of package deploy reach the same partitions without changing the key, so chosen salts also suit keys that
// cannot take a suffix, such as int64 keys.
//
// By default, chosen salts aim for nine tenths of the target, so for a utilisation of 72% if the target is 80%. If the mean
// utilisation of the consumers is too high for that, they aim for 1.1 times that mean, but not for more than the target while
// that is within reach. They salt as few of the largest keys as it takes. A further large key that does not fit on its partition
// gets a single salt, so that it moves but keeps its order. If the outcome misses the target, other aims are tried. With Top or
// Keys, exactly those keys are salted, and no other key moves.
//
// With Above or online detection, a key is salted only while it is hot, and the loads of the partitions at that time are not
// known in advance. Chosen salts then go to evenly spaced partitions. The same applies within a tenant's partitions; see
// [Sharing].
type Salted struct {
	HotSelection
	// Salts is the number of salts for each hot key. The default for plain salts is 8. For chosen salts, the default is the
	// number that gives the lowest load, and a key has at most one salt for each partition.
	Salts int `json:"salts,omitempty" jsonschema:"minimum=1,maximum=65536,example=8" help:"Salts per hot key. Default 8. With chosen, the default is the number that gives the lowest load, and at most one per partition."`
	// Chosen selects chosen salts instead of plain ones.
	Chosen bool `json:"chosen,omitempty" help:"Choose salts that land on the least loaded partitions, as a plan does, instead of #0, #1 and so on."`
	// Choose says how a producer picks the salt of each record: "random", "round-robin", or "record" for a hash of the
	// record's ID. The default is "random" for plain salts, and "round-robin" for chosen ones.
	Choose string `json:"choose,omitempty" enum:"random,round-robin,record" help:"How a record gets its salt: random, round-robin or record (hash of the record ID). Default random, or round-robin with chosen."`

	// Table, if set, gives the hot keys and the partitions that the salts of each key reach. HotSelection, Salts and Choose
	// must then be zero.
	Table salting.Table `json:"table,omitempty" jsonschema:"minItems=1" help:"The partitions that each key's salts reach, as in a file from keyspread plan."`
}

// defaultSalts is the default number of salts that are not chosen. More would spread a key more thinly, but whoever needs
// the key's order or its total has more parts to merge.
const defaultSalts = 8

var saltChoices = map[string]salting.Choice{
	"random": salting.ByRandom, "round-robin": salting.ByRoundRobin, "record": salting.ByRecord,
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s *Salted) Check() error {
	if s.Table != nil && (!s.isDefault() || s.Salts > 0 || s.Choose != "") {
		return finding.Invalid("Table", "remove the table, or the other fields", "already has the keys and their salts")
	}
	return cmp.Or(checkEnum("Choose", s.Choose, "random", "round-robin", "record"), s.HotSelection.Check())
}

// Sized implements [Sizer].
func (s *Salted) Sized(info StreamInfo) (Strategy, error) {
	sized := *s
	sized.Chosen = s.Chosen || s.Table != nil
	if sized.Chosen {
		sized.Salts = min(s.Salts, info.Topic.Partitions)
	} else {
		sized.Salts = cmp.Or(s.Salts, defaultSalts)
	}
	return &sized, nil
}

// FollowsRates implements [RateFollower]. With chosen salts, Top selects the same keys for the whole run.
func (s *Salted) FollowsRates() bool { return s.Above != nil || s.Top > 0 && !s.Chosen }

func (s *Salted) detail() string {
	switch {
	case s.Chosen && s.Salts > 0:
		return units.Plural(s.Salts, "chosen salt")
	case s.Chosen || s.Table != nil:
		return "chosen"
	case s.Salts > 0:
		return units.Plural(s.Salts, "salt")
	}
	return ""
}

// additions continues a [Label]. Without it, salts for detected keys would have the label of salts for a list.
func (s *Salted) additions() []string {
	if s.online() {
		return []string{"online"}
	}
	return nil
}

// Builder implements Strategy.
func (s *Salted) Builder(info StreamInfo) (routers.Builder, error) {
	if !s.Chosen || s.Table != nil || s.Above != nil || s.online() {
		return s.blindBuilder(info)
	}
	if err := s.Check(); err != nil {
		return nil, err
	}
	tableFor, err := s.tables(info)
	if err != nil {
		return nil, err
	}
	last := tableFor(info.Topic.Partitions)
	info.reportHotKeys(hotKeysOf(last))
	return func(keys *keytable.Table, n int) (routers.Router, error) {
		table := last
		if n != info.Topic.Partitions {
			table = tableFor(n)
		}
		return table.BuilderBy(s.choice(), info.Seed, info.ClientBuilder())(keys, n)
	}, nil
}

// tables returns a function that gives the table of chosen salts for n partitions.
func (s *Salted) tables(info StreamInfo) (func(n int) salting.Table, error) {
	if s.isDefault() && s.Salts == 0 {
		return func(n int) salting.Table { return withKeys(info.Peaks(), info.fit(n).Salt(info.limit())) }, nil
	}
	names, err := s.list(info)
	return spread(info, names, s.Salts), err
}

// spread returns a function that gives the table for some serialised keys on n partitions; see [sizing.Fit.Spread].
func spread(info StreamInfo, names [][]byte, salts int) func(n int) salting.Table {
	peaks := info.Peaks()
	hot := make([]traffic.Peak, len(names))
	for i, name := range names {
		// A named key that is not among the largest adds no load to speak of.
		hot[i] = traffic.Peak{Key: name, Rates: make([]float64, len(peaks.Totals))}
		if rank := slices.IndexFunc(peaks.Keys, func(k traffic.Peak) bool { return bytes.Equal(k.Key, name) }); rank >= 0 {
			hot[i] = peaks.Keys[rank]
		}
	}
	return func(n int) (table salting.Table) {
		var homes []int
		for _, name := range names {
			homes = append(homes, info.home(name, n))
		}
		for i, partitions := range info.fit(n).Spread(hot, homes, salts) {
			table = append(table, routeOf(names[i], partitions...))
		}
		return table
	}
}

// hotKeysOf counts the keys that a table splits. A table that splits none treats the keys that it moves as hot.
func hotKeysOf(table salting.Table) (split int) {
	for _, r := range table {
		if len(r.Partitions) > 1 {
			split++
		}
	}
	return cmp.Or(split, len(table))
}

func (s *Salted) choice() salting.Choice {
	if s.Chosen && s.Choose == "" {
		return salting.ByRoundRobin
	}
	return saltChoices[s.Choose]
}

// blindBuilder is like Builder, but takes no account of the load of the partitions.
func (s *Salted) blindBuilder(info StreamInfo) (routers.Builder, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	if s.Table != nil {
		table, err := serialised(s.Table, info)
		return table.Builder(info.ClientBuilder()), err
	}
	hot, online, err := s.source(info)
	if err != nil {
		return nil, err
	}
	return func(keys *keytable.Table, n int) (routers.Router, error) {
		salted := salting.Salted{
			Hot: hot, Detect: online, Salts: cmp.Or(s.Salts, defaultSalts), Choose: s.choice(),
			Encoding: info.Topic.Encoding, Seed: info.Seed,
		}
		if s.Chosen { // If the loads are unknown, a part on every partition is the safest.
			salted.Place = salting.Chosen
			salted.Salts = min(n, cmp.Or(s.Salts, n))
		}
		return salted.Builder(info.ClientBuilder())(keys, n)
	}, nil
}
