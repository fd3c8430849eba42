package scenario

import (
	"encoding/json"
	"strings"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// A Scenario is an experiment: traffic, a topic, those who read it, and the
// strategies that are compared on it. It is written in YAML, see [ReadScenario];
// the json tags are the names of the fields there.
type Scenario struct {
	Name       string          `json:"name" jsonschema:"minLength=1,example=black-friday" jsonschema_description:"A short name, such as black-friday."`
	Question   string          `json:"question,omitempty" jsonschema_description:"What the scenario answers, in one sentence."`
	RandomSeed Seed            `json:"randomSeed,omitzero" jsonschema:"minimum=0" jsonschema_description:"Determines all that is random. Default 1."`
	Workload   Workload        `json:"workload" jsonschema_description:"The records that are sent."`
	Topic      TopicSpec       `json:"topic,omitempty" jsonschema_description:"The topic and the client that writes it."`
	Consumers  Consumers       `json:"consumers" jsonschema_description:"The consumer group that reads it."`
	Strategies []strategy.Spec `json:"strategies,omitempty" jsonschema:"minItems=1,example=key-hash" jsonschema_description:"What is compared: names, or names with parameters. Default [key-hash]."`
	Changes    []TopicChange   `json:"changes,omitempty" jsonschema_description:"What happens to the topic and its consumer group during the run."`
	Migrations []Migration     `json:"migrations,omitempty" jsonschema:"minItems=1,uniqueItems=true,example=at-once" jsonschema_description:"How partitions are added; each is compared. Default [at-once]."`
	Victims    *Victims        `json:"victims,omitempty" jsonschema_description:"Who is a victim of a noisy tenant, if there are tenants."`
	Assert     []Assertion     `json:"assert,omitempty" jsonschema_description:"Limits such as 'salted: imbalance <= 1.5', or for every row 'reorderedShare <= 0.1%'."`

	// The remaining fields are resolved when the scenario is read.
	Client   *partition.Client     `json:"-"`
	Encoding partition.KeyEncoding `json:"-"`
	Limits   []Limit               `json:"-"`
	Variants []Variant             `json:"-"` // strategies with what a sweep has set in them

	inputs inputs
}

// A Seed determines all that is random in a run. 0 is one like any other.
type Seed uint64

// IsZero is for package encoding/json, which would leave 0 out as if it was the default.
func (Seed) IsZero() bool { return false }

// Workload are the records of a [Scenario]; see [workload.Traffic] for the exact
// meaning of the fields.
type Workload struct {
	Duration  units.Duration   `json:"duration,omitempty" positive:"true" jsonschema:"example=10m" jsonschema_description:"Of the run. With replay it may be left out: as long as the trace."`
	Rate      units.RecordRate `json:"rate,omitempty" positive:"true" jsonschema:"example=50000/s" jsonschema_description:"Of all records on average, hot keys come on top. Not with replay."`
	Arrivals  *Arrivals        `json:"arrivals,omitempty" jsonschema_description:"How records are spread in time. Default poisson."`
	Users     *Population      `json:"users,omitempty" jsonschema_description:"Synthetic users, user-0 the heaviest."`
	Profile   string           `json:"profile,omitempty" jsonschema_description:"A key list or profile whose keys and shares are the users, instead of users."`
	Replay    *ReplaySpec      `json:"replay,omitempty" jsonschema_description:"A trace whose records are sent again, instead of users."`
	Tenants   *Population      `json:"tenants,omitempty" jsonschema_description:"Tenants of the users; the distribution is of their shares of the users."`
	Groups    *Groups          `json:"groups,omitempty" jsonschema_description:"What users have in common besides, such as a country."`
	Key       KeyScope         `json:"key,omitempty" jsonschema_description:"What the key of a record is. Default user."`
	Order     OrderScope       `json:"order,omitempty" jsonschema_description:"Whose records must keep their order. Default key, but user where keys are sessions."`
	Sessions  *Sessions        `json:"sessions,omitempty" jsonschema_description:"How long sessions last, where keys are sessions; else it has no effect."`
	Hot       []HotKeySpec     `json:"hot,omitempty" jsonschema_description:"Keys that come and go, on top of the rate."`
	Producers int              `json:"producers,omitempty" jsonschema:"minimum=1,maximum=1048576,example=5" jsonschema_description:"Independent producers. Default 1."`
	Sizes     *Sizes           `json:"sizes,omitempty" jsonschema_description:"Of records, unless the trace or profile tells them."`
	NullShare units.Share      `json:"nullShare,omitempty" jsonschema:"minimum=0,maximum=1,example=0.1" jsonschema_description:"Share of the records without a key, such as 0.1 or 10 %."`
	Warmup    units.Duration   `json:"warmup,omitempty" jsonschema_description:"Time at the start that latency quantiles leave out."`
}

// Rules lists the invalid combinations of fields.
func (Workload) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("!replay !duration", "duration", "is missing", "use a value such as 10m"),
		config.Forbid("!replay !rate", "rate", "is missing", "use a value such as 50000/s"),
	}
}

// A Population is how many of something there are, and how unequal.
type Population struct {
	Count        int          `json:"count" jsonschema:"minimum=1,maximum=20000000,example=1000"` // each takes 30 to 80 bytes of memory
	Distribution Distribution `json:"distribution,omitempty" jsonschema_description:"uniform, zipf:S, lognormal:MU,SIGMA, pareto:A or hotset:KEYS%,RECORDS%. Default uniform."`
}

// Groups are a [Population] with a name.
type Groups struct {
	Count        int          `json:"count" jsonschema:"minimum=1,maximum=20000000,example=30"`
	Distribution Distribution `json:"distribution,omitempty" jsonschema_description:"As of users."`
	Name         string       `json:"name,omitempty" jsonschema_description:"What one is called, before its number. Default country."`
}

// Sessions of a user follow each other.
type Sessions struct {
	Duration units.Duration `json:"duration,omitempty" positive:"true" jsonschema:"example=30m"`
	Records  int            `json:"records,omitempty" jsonschema:"minimum=1,example=20"`
}

// A HotKeySpec is a key that comes and goes.
type HotKeySpec struct {
	Key  string           `json:"key" jsonschema:"minLength=1,example=user-8831" jsonschema_description:"One of the run's keys, or a user, or another name, which is one more key."`
	Rate units.RecordRate `json:"rate" positive:"true" jsonschema:"example=5000/s"`
	From units.Duration   `json:"from,omitempty"`
	To   units.Duration   `json:"to,omitempty" positive:"true" jsonschema:"example=4m" jsonschema_description:"Default: the end of the run."`
}

// A ReplaySpec is a trace that is sent again.
type ReplaySpec struct {
	Trace  string  `json:"trace" jsonschema:"minLength=1,example=trace.csv" jsonschema_description:"A file of time,key[,tenant][,bytes], as seen from the folder of the scenario, or an embedded one such as example:flights."`
	Speed  float64 `json:"speed,omitempty" jsonschema:"exclusiveMinimum=0,example=10" jsonschema_description:"10: ten times as fast. Default 1."`
	Repeat bool    `json:"repeat,omitempty" jsonschema_description:"From the beginning again until the duration is over."`
}

// A TopicSpec is the topic of a [Scenario] and the client that writes it.
type TopicSpec struct {
	Partitions  []int                  `json:"partitions,omitempty" jsonschema:"minItems=1,uniqueItems=true,minimum=1,maximum=10000,example=12" jsonschema_description:"Counts that are compared. Default [12]."`
	Client      ClientName             `json:"client,omitempty" jsonschema_description:"The preset that writes it. Default java."`
	KeyEncoding string                 `json:"keyEncoding,omitempty" jsonschema_description:"How key texts become bytes. Default raw."`
	Producer    *strategy.ProducerSpec `json:"producer,omitempty" jsonschema_description:"How producers batch, which places records without a key. Default: as the client does."`
}

// Consumers are a consumer group.
type Consumers struct {
	Members  int            `json:"members,omitempty" jsonschema:"minimum=1,example=12" jsonschema_description:"Default: as many as partitions."`
	Threads  Threads        `json:"threads,omitempty" jsonschema_description:"Who works on one record at a time. Default per-member."`
	Assignor Assignor       `json:"assignor,omitempty" jsonschema_description:"Which member gets which partitions. Default cooperative-sticky."`
	Service  Service        `json:"service" jsonschema_description:"How fast records are worked off."`
	Changes  []MemberChange `json:"changes,omitempty" jsonschema_description:"Members that slow down or stop."`

	Resequencer *Resequencer `json:"resequencer,omitempty" jsonschema_description:"Restores the order of each key downstream, within limits. Default: there is none."`
}

// A Service is how long a record takes.
type Service struct {
	Rate         *units.Rate               `json:"rate,omitempty" positive:"true" jsonschema:"example=6000/s" jsonschema_description:"Of one member (or partition) that never waits: 6000/s, or 20MB/s."`
	Distribution ServiceDistribution       `json:"distribution,omitempty" jsonschema_description:"How service times vary. Default constant."`
	Quantiles    Quantiles[units.Duration] `json:"quantiles,omitempty" jsonschema_description:"Service times by quantile, as in {0.5: 1ms, 0.99: 20ms, 1: 1s}, instead of the rate."`
}

// Rules lists the invalid combinations of fields.
func (Service) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("!rate !quantiles", "rate", "is missing", "use a value such as 6000/s"),
		config.Forbid("rate quantiles", "quantiles", "cannot be combined with rate", "remove one"),
	}
}

// A MemberChange is a member that slows down or stops.
type MemberChange struct {
	At             units.Duration  `json:"at"`
	Member         int             `json:"member" jsonschema:"minimum=0,example=3" jsonschema_description:"From 0."`
	Speed          *units.Factor   `json:"speed,omitempty" jsonschema:"exclusiveMinimum=0,example=0.5" jsonschema_description:"Of the normal one, from now on: 0.5 or 50 % is half as fast."`
	Stop           bool            `json:"stop,omitempty" jsonschema_description:"It works on nothing until it is back."`
	Until          *units.Duration `json:"until,omitempty" positive:"true" jsonschema:"example=2m" jsonschema_description:"When it is back, or at its normal speed. Default: never."`
	SessionTimeout *units.Duration `json:"sessionTimeout,omitempty" jsonschema_description:"After so long the group gives its partitions to the others. Default: the group does not notice."`
}

// Rules lists the invalid combinations of fields.
func (MemberChange) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("stop=true speed", "", "stop cannot be combined with speed", "remove one"),
		config.Forbid("!stop=true !speed", "", "the change is empty", "add stop: true or speed: 0.5"),
		config.Forbid("sessionTimeout !stop=true", "sessionTimeout", "applies only to a stopped member",
			"add stop: true"),
		config.Forbid("stop=true !until !sessionTimeout", "until", "the member's partitions would never be read again",
			"add until: 2m or sessionTimeout: 10s"),
	}
}

// A TopicChange adds partitions, lets members join or leave for good, or gives the
// group another assignor. A member that leaves stops at once, and another does what it
// was at from the beginning.
type TopicChange struct {
	At         units.Duration `json:"at" positive:"true" jsonschema:"example=5m"`
	Partitions int            `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=24" jsonschema_description:"The new count, which can only grow."`
	Members    int            `json:"members,omitempty" jsonschema:"minimum=1,example=24" jsonschema_description:"Of the consumer group from now on: the last ones join or leave."`
	Assignor   Assignor       `json:"assignor,omitempty" jsonschema_description:"Of the consumer group from now on."`
}

// Rules lists the invalid combinations of fields.
func (TopicChange) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("!partitions !members !assignor", "", "the change is empty",
			"add partitions, members or assignor"),
	}
}

// defaultScenario returns what a file need not say.
func defaultScenario() *Scenario {
	return &Scenario{
		RandomSeed: 1,
		Topic:      TopicSpec{Partitions: []int{12}, Client: "java", KeyEncoding: "raw"},
		Consumers:  Consumers{Threads: "per-member", Assignor: "cooperative-sticky", Service: Service{Distribution: "constant"}},
	}
}

// Schema returns the JSON schema of scenario files, for use in editors. Reading a scenario makes
// further checks, for example that hot keys start before the run ends.
func Schema() json.RawMessage {
	s := config.Schema[Scenario]()
	s.ID = "https://github.com/keyspread/keyspread/scenario/v1"
	s.Title = "keyspread scenario"
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		panic(err)
	}
	return text
}

// A Resequencer restores the order of each key downstream of the consumers, as far as
// its limits let it: see package [resequence]. One of them must be given.
type Resequencer struct {
	Records int            `json:"records,omitempty" jsonschema:"minimum=1,maximum=2147483647,example=10000" jsonschema_description:"Most records that wait at once, of all keys together. Default: no limit."`
	Wait    units.Duration `json:"wait,omitempty" positive:"true" jsonschema:"example=2s" jsonschema_description:"Longest that a record waits for an earlier one. Default: no limit."`
}

// Rules lists the invalid combinations of fields.
func (Resequencer) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("!records !wait", "", "no limit is set", "add records: 10000 or wait: 2s"),
	}
}

// Victims says who is a victim of a noisy tenant: a tenant whose latency p99 is much
// longer than in the same run without the noisy one.
type Victims struct {
	Of    []string `json:"of,omitempty" jsonschema:"minItems=1,maxItems=10,uniqueItems=true,example=tenant-0" jsonschema_description:"Noisy tenants, up to 10: the traffic is played once more without each. Default: the one with the highest rate at any time."`
	Above float64  `json:"above,omitempty" jsonschema:"minimum=1,example=2" jsonschema_description:"How many times as long the p99 of a victim is. Default 2."`
}

// defaultVictimsAbove is Victims.Above where it is not given.
const defaultVictimsAbove = 2

func (s *Scenario) VictimThreshold() float64 {
	if s.Victims == nil || s.Victims.Above == 0 {
		return defaultVictimsAbove
	}
	return s.Victims.Above
}

// Texts that are one of several names.
type (
	KeyScope            string // what a key is of
	OrderScope          string // whose order matters
	Threads             string // who works on one record at a time
	Assignor            string // which member gets which partitions
	Migration           string // how partitions are added, see sim.Migration
	ServiceDistribution string // how service times vary
	ClientName          string // a preset of package partition
)

// Names implement config.Enum.
func (KeyScope) Names() []string {
	return []string{string(workload.ByUser), string(workload.BySession), string(workload.ByTenant), string(workload.ByTenantUser), string(workload.ByGroup)}
}
func (OrderScope) Names() []string {
	return []string{string(workload.ByKey), string(workload.ByUser), string(workload.ByTenant)}
}
func (Threads) Names() []string  { return []string{"per-member", "per-partition"} }
func (Assignor) Names() []string { return []string{"cooperative-sticky", "round-robin", "range"} }
func (Migration) Names() []string {
	return []string{sim.AtOnce.String(), sim.DrainFirst.String(), sim.NewTopic.String()}
}
func (ServiceDistribution) Names() []string { return []string{"constant", "exponential"} }

// JSONSchema lists the presets, and the custom mappings with their parameters.
func (ClientName) JSONSchema() *jsonschema.Schema {
	var names []string
	for _, c := range partition.Clients() {
		names = append(names, c.Name)
	}
	var with []string
	for _, m := range partition.CustomMappings() {
		names = append(names, m.Name)
		if m.Parameter != "" {
			with = append(with, m.Name+":"+m.Pattern)
		}
	}
	custom := &jsonschema.Schema{Type: "string", Pattern: "^(" + strings.Join(with, "|") + ")$"}
	return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{config.EnumSchema(names), custom}}
}
