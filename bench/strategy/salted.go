package strategy

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// Salted spreads each hot key over several partitions, and so gives up the order of that key.
//
// By default, a producer appends one of the suffixes #0 to #7, and its partitioner hashes the result. Such salts
// collide: 8 of them reach about 6 of 12 partitions. Chosen salts are suffixes that hash to wanted partitions; see
// [salting.ChooseSalts]. The partitioners of package deploy reach the same partitions with the key unchanged, so chosen
// salts also suit keys that cannot take a suffix, such as int64 keys.
type Salted struct {
	HotSelection
	Salts  int    `json:"salts,omitempty" jsonschema:"minimum=1,maximum=65536,example=8" help:"Salts per hot key. Default 8. Chosen salts are more for a large key, and at most one per partition."`
	Chosen bool   `json:"chosen,omitempty" help:"Choose salts that land on different partitions, as a plan does, instead of #0, #1 and so on."`
	Choose string `json:"choose,omitempty" enum:"random,round-robin,record" help:"How a record gets its salt: random, round-robin or record (hash of the record ID). Default random, or round-robin for chosen salts."`

	Table salting.Table `json:"table,omitempty" jsonschema:"minItems=1" help:"The partitions of each key's chosen salts, as in a file from keyspread plan."`

	most int // the salts of the largest key; set by Sized
}

// DefaultSalts is the default number of salts, and the fewest that a key gets of chosen ones. More would spread a key
// more thinly, but whoever needs the key's order or its total has more parts to merge.
const DefaultSalts = sizing.FewestSalts

var saltChoices = map[string]salting.Choice{
	"random": salting.ByRandom, "round-robin": salting.ByRoundRobin, "record": salting.ByRecord,
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s *Salted) Check() error {
	if s.Table != nil && (!s.isDefault() || s.Salts > 0 || s.Choose != "") {
		return finding.Invalid("table", "remove the table, or the other fields", "already has the keys and their salts")
	}
	return cmp.Or(checkEnum("choose", s.Choose, "random", "round-robin", "record"), s.HotSelection.Check())
}

// Sized implements [Sizer].
func (s *Salted) Sized(info StreamInfo) (Strategy, error) {
	sized := *s
	sized.Chosen = s.Chosen || s.Table != nil
	for _, route := range s.Table {
		sized.most = max(sized.most, len(route.Partitions))
	}
	if !sized.Chosen {
		sized.Salts = cmp.Or(s.Salts, DefaultSalts)
	} else if s.Table == nil {
		sized.most = s.mostChosen(info, info.Topic.Partitions)
	}
	return &sized, nil
}

// mostChosen returns the number of chosen salts that the largest key gets on n partitions.
func (s *Salted) mostChosen(info StreamInfo, n int) int {
	if s.Salts > 0 {
		return min(n, s.Salts)
	}
	hot, _ := s.list(info) // Builder reports the error.
	if len(hot) == 0 {
		return min(n, DefaultSalts)
	}
	return sizing.ChosenSalts(info.Peaks(), sizing.RateOf(info.Peaks(), hot[0]), n, info.ThreadsEach)
}

func (s *Salted) detail() string {
	switch salts := cmp.Or(s.most, s.Salts); {
	case slices.ContainsFunc(s.Table, func(r salting.Route) bool { return len(r.Partitions) == 1 }):
		return "chosen and pinned"
	case s.Chosen && salts > 0:
		return units.Plural(salts, "chosen salt")
	case s.Chosen:
		return "chosen salts"
	case salts > 0:
		return units.Plural(salts, "salt")
	}
	return ""
}

// Builder implements Strategy.
func (s *Salted) Builder(info StreamInfo) (partition.Builder, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	if s.Table != nil {
		table, err := serialised(s.Table, info)
		return table.Builder(info.ClientBuilder()), err
	}
	if s.Chosen && s.Salts == 0 && s.Choose == "" && s.Above == nil && !s.online() {
		return s.saltEachBySize(info)
	}
	hot, online, err := s.source(info)
	if err != nil {
		return nil, err
	}
	return func(keys *partition.KeyTable, n int) (partition.Router, error) {
		salted := salting.Salted{
			Hot: hot, Detect: online, Salts: cmp.Or(s.Salts, DefaultSalts), Choose: saltChoices[s.Choose],
			Encoding: info.Topic.Encoding, Seed: info.Seed,
		}
		if s.Chosen {
			salted.Place = salting.Chosen
			salted.Salts = s.mostChosen(info, n)
			salted.Choose = saltChoices[cmp.Or(s.Choose, "round-robin")]
		}
		return salted.Builder(info.ClientBuilder())(keys, n)
	}, nil
}

// saltEachBySize gives each key of a fixed list as many chosen salts as its size needs, as a plan does.
func (s *Salted) saltEachBySize(info StreamInfo) (partition.Builder, error) {
	peaks := info.Peaks()
	hot, err := s.list(info)
	info.reportHotKeys(len(hot))
	return func(keys *partition.KeyTable, n int) (partition.Router, error) {
		var table salting.Table
		for _, key := range hot {
			salts := sizing.ChosenSalts(peaks, sizing.RateOf(peaks, key), n, info.ThreadsEach)
			table = append(table, routeOf(key, salting.Spaced(info.home(key, n), salts, n)...))
		}
		return table.Builder(info.ClientBuilder())(keys, n)
	}, err
}
