package bench

import (
	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Salted splits hot keys: see [salting.Salted].
type Salted struct {
	HotSelection
	Salts  int       `json:"salts,omitempty" jsonschema:"minimum=1,maximum=65536,example=8" jsonschema_description:"Into how many keys a hot key is split. Default 8."`
	Choose SaltBy    `json:"choose,omitempty" jsonschema_description:"Which salt a record gets: random, turn or record (a hash of what identifies it). Default random."`
	Place  SaltPlace `json:"place,omitempty" jsonschema_description:"Where a salt leads: hashed as any key, or placed in the partitions after that of the key. Default hashed."`
}

// SaltBy says which salt a record gets.
type SaltBy string

// SaltPlace says where a salt leads.
type SaltPlace string

var (
	saltChoices = map[SaltBy]salting.Choice{"random": salting.ByRandom, "turn": salting.ByTurn, "record": salting.ByRecord}
	saltPlaces  = map[SaltPlace]salting.Place{"hashed": salting.Hashed, "placed": salting.Placed}
)

// Names implement config.Enum.
func (SaltBy) Names() []string    { return []string{"random", "turn", "record"} }
func (SaltPlace) Names() []string { return []string{"hashed", "placed"} }

// Builder implements Strategy.
func (s *Salted) Builder(at StreamInfo) (partition.Builder, error) {
	hot, online, err := s.source(at)
	if err != nil {
		return nil, err
	}
	return salting.Salted{
		Hot: hot, Detect: online, Salts: s.Salts, Choose: saltChoices[s.Choose], Place: saltPlaces[s.Place], Encoding: at.Encoding, Seed: at.Seed,
	}.Builder(at.ClientBuilder()), nil
}

// Isolated gives hot keys partitions of their own: see [salting.Isolated].
type Isolated struct {
	HotSelection
	Partitions int           `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=2" jsonschema_description:"Of the hot keys: the last ones of the topic, unless they have a topic of their own. Default 1."`
	Topic      string        `json:"topic,omitempty" jsonschema_description:"Name of a topic of their own."`
	Members    int           `json:"members,omitempty" jsonschema:"minimum=1,example=2" jsonschema_description:"Consumers of that topic, in a group of their own. Default: the consumers of the first topic."`
	Place      IsolatedPlace `json:"place,omitempty" jsonschema_description:"Hot keys among their partitions: hashed as any key, or in turn. Default hashed."`
	Salts      int           `json:"salts,omitempty" jsonschema:"minimum=1,maximum=65536,example=4" jsonschema_description:"Split hot keys into so many within their partitions. Default 1: not at all."`
}

// IsolatedPlace says how hot keys are placed among their partitions.
type IsolatedPlace string

// Names implements config.Enum.
func (IsolatedPlace) Names() []string { return []string{"hashed", "turn"} }

// Rules lists the invalid combinations of fields.
func (Isolated) Rules() []config.Rule {
	return append(HotSelection{}.Rules(),
		config.Forbid("members !topic", "members", "a separate consumer group needs a separate topic",
			"add topic: NAME"),
		config.Forbid("detect=online place=turn", "place", "turn cannot be combined with online detection",
			"set place: hashed"),
	)
}

// Check implements config.Checker.
func (s *Isolated) Check() (string, *config.Problem) {
	if s.Salts > 1 && s.Place == "turn" {
		return "salts", config.Problemf("set place: hashed", "cannot be combined with place: turn")
	}
	return s.HotSelection.Check()
}

// Builder implements Strategy.
func (s *Isolated) Builder(at StreamInfo) (partition.Builder, error) {
	hot, online, err := s.source(at)
	if err != nil {
		return nil, err
	}
	isolated := salting.Isolated{
		Hot: hot, Detect: online, Partitions: s.Partitions, OwnTopic: s.Topic != "", Name: s.Topic, Members: s.Members, InTurn: s.Place == "turn",
	}
	if s.Salts > 1 {
		within := salting.Salted{Hot: hot, Salts: s.Salts, Encoding: at.Encoding, Seed: at.Seed}
		if online != nil {
			within.Detect = hotkeys.Always{}
		}
		isolated.Within = within.Builder(at.ClientBuilder())
	}
	return isolated.Builder(at.ClientBuilder()), nil
}
