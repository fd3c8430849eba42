package scenario

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/routers"
)

// Kafka configures the Kafka client model.
type Kafka struct {
	Producer       Properties     `json:"producer,omitempty" help:"Properties of the Java producer, such as linger.ms."`
	Consumer       Properties     `json:"consumer,omitempty" help:"Properties of the Java consumer, such as max.poll.records."`
	Broker         Properties     `json:"broker,omitempty" help:"Broker properties of KIP-848 groups and share groups."`
	TransportDelay units.Duration `json:"transportDelay,omitempty" positive:"true" jsonschema:"maximum=60000000000,example=2ms" help:"Mean one-way time between a client and the broker, with the broker's own work. Default 2ms."`
}

// Properties maps the names of Kafka properties to their values. Reading a scenario removes the
// properties that are not simulated, because they may be secrets.
type Properties map[string]string

// SetEntry implements config.Entries.
func (p *Properties) SetEntry(name, value string) error {
	if *p == nil {
		*p = Properties{}
	}
	(*p)[name] = strings.TrimSpace(value)
	return nil
}

// JSONSchema accepts any property. Reading a scenario checks the names and values.
func (Properties) JSONSchema() *jsonschema.Schema { return &jsonschema.Schema{} }

// propertyNames has one paragraph per section, with every property that Kafka 4.4 defines for it.
//
//go:embed kafka-properties.txt
var propertyNames string

func knownProperties(section string) []string {
	_, names, _ := strings.Cut(propertyNames, section+":")
	names, _, _ = strings.Cut(names, "\n\n")
	return strings.Fields(names)
}

// A property describes a Kafka property that the model uses.
type property struct {
	standard string   // Kafka's default
	min      int64    // lowest value of a number
	choices  []string // allowed values; nil for a number
}

// assignorClasses has the classes in org.apache.kafka.clients.consumer, and librdkafka's names for them.
var assignorClasses = map[string]assignor.Assignor{
	"RangeAssignor": assignor.Range, "RoundRobinAssignor": assignor.RoundRobin,
	"StickyAssignor": assignor.Sticky, "CooperativeStickyAssignor": assignor.CooperativeSticky,
	"range": assignor.Range, "roundrobin": assignor.RoundRobin, "cooperative-sticky": assignor.CooperativeSticky,
}

var simulated = map[string]property{
	"producer.batch.size":          {standard: "16384", min: 1},
	"producer.linger.ms":           {standard: "5"},
	"producer.metadata.max.age.ms": {standard: "300000"},

	"consumer.auto.commit.interval.ms":   {standard: "5000"},
	"consumer.auto.offset.reset":         {standard: "latest", choices: []string{"latest", "earliest"}},
	"consumer.enable.auto.commit":        {standard: "true", choices: []string{"true", "false"}},
	"consumer.fetch.max.bytes":           {standard: "52428800"},
	"consumer.fetch.max.wait.ms":         {standard: "500"},
	"consumer.fetch.min.bytes":           {standard: "1"},
	"consumer.group.protocol":            {standard: "classic", choices: []string{"classic", "consumer"}},
	"consumer.group.remote.assignor":     {choices: []string{"uniform", "range"}},
	"consumer.heartbeat.interval.ms":     {standard: "3000", min: 1},
	"consumer.max.partition.fetch.bytes": {standard: "1048576"},
	"consumer.max.poll.interval.ms":      {standard: "300000", min: 100},
	"consumer.max.poll.records":          {standard: "500", min: 1},
	"consumer.metadata.max.age.ms":       {standard: "300000"},
	"consumer.session.timeout.ms":        {standard: "45000", min: 1},
	"consumer.partition.assignment.strategy": {
		standard: "RangeAssignor", choices: slices.Sorted(maps.Keys(assignorClasses)),
	},

	"broker.group.consumer.heartbeat.interval.ms":   {standard: "5000", min: 1},
	"broker.group.consumer.session.timeout.ms":      {standard: "45000", min: 1},
	"broker.group.share.partition.max.record.locks": {standard: "2000", min: 1},
	"broker.group.share.record.lock.duration.ms":    {standard: "30000", min: 1},
}

func (k *Kafka) section(name string) Properties {
	return map[string]Properties{"producer": k.Producer, "consumer": k.Consumer, "broker": k.Broker}[name]
}

// lookup returns a simulated property, such as "consumer.max.poll.records", or else its default.
func (k *Kafka) lookup(path string) (value string, set bool) {
	section, name, _ := strings.Cut(path, ".")
	if value, set = k.section(section)[name]; !set {
		return simulated[path].standard, false
	}
	if name == "partition.assignment.strategy" { // A group whose members agree uses the first class.
		value, _, _ = strings.Cut(value, ",")
		return strings.TrimPrefix(strings.TrimSpace(value), "org.apache.kafka.clients.consumer."), true
	}
	return strings.ToLower(value), true
}

func (k *Kafka) text(path string) string {
	value, _ := k.lookup(path)
	return value
}

func (k *Kafka) isSet(path string) bool {
	_, set := k.lookup(path)
	return set
}

func (k *Kafka) number(path string) int64 {
	n, _ := strconv.ParseInt(k.text(path), 10, 64) // checkProperty has validated it.
	return n
}

func (k *Kafka) duration(path string) int64 { return k.number(path) * int64(time.Millisecond) }

// resolveKafka validates the kafka section and selects the assignor.
func (s *Scenario) resolveKafka() *finding.FieldError {
	k := &s.Kafka
	if s.Consumers.Model == FIFO && len(k.Producer)+len(k.Consumer)+len(k.Broker)+int(k.TransportDelay) > 0 {
		s.add(finding.Finding{Code: PropertyIgnored})
	}
	var ignored []string
	for _, section := range []string{"producer", "consumer", "broker"} {
		for _, name := range slices.Sorted(maps.Keys(k.section(section))) {
			path := section + "." + name
			if _, ok := simulated[path]; !ok && slices.Contains(knownProperties(section), name) {
				ignored = append(ignored, "kafka."+path)
				delete(k.section(section), name)
			} else if problem := k.checkProperty(section, name); problem != nil {
				problem.Field = "kafka." + path
				return problem
			}
		}
	}
	if len(ignored) > 0 {
		s.add(finding.Finding{Code: PropertyIgnored, Subject: strings.Join(ignored, ", ")})
	}
	if problem := s.resolveAssignor(); problem != nil {
		return problem
	}
	return s.checkGroupProtocol()
}

func (k *Kafka) checkProperty(section, name string) *finding.FieldError {
	path := section + "." + name
	p, ok := simulated[path]
	if !ok {
		return unknownProperty(section, name)
	}
	value := k.text(path)
	switch n, err := strconv.ParseInt(value, 10, 32); {
	case name == "auto.offset.reset" && strings.HasPrefix(value, "by_duration:"):
		return finding.Invalid("", "use earliest, which behaves the same if the duration exceeds metadata.max.age.ms",
			"by_duration is not simulated")
	case p.choices != nil && !slices.Contains(p.choices, value):
		return finding.Invalid("", config.Suggest(value, p.choices), "unsupported value %s", config.Quote(value))
	case p.choices == nil && (err != nil || n < p.min):
		return finding.Invalid("", "use a value such as "+p.standard, "%s is not a whole number from %d to %d",
			config.Quote(value), p.min, math.MaxInt32)
	}
	return nil
}

func unknownProperty(section, name string) *finding.FieldError {
	fix := config.SuggestOr(name, knownProperties(section), "see keyspread guide kafka-model for the simulated properties")
	for _, other := range []string{"broker", "producer", "consumer"} {
		if slices.Contains(knownProperties(other), name) {
			fix = "move it to kafka." + other
		}
	}
	return finding.Invalid("", fix, "Kafka has no %s property %s", section, config.Quote(name))
}

// resolveAssignor combines consumers.assignor with the properties that also select an assignor.
func (s *Scenario) resolveAssignor() *finding.FieldError {
	k, named := &s.Kafka, assignor.Assignor(s.Consumers.Assignor)
	selected, property := assignorClasses[k.text("consumer.partition.assignment.strategy")], "partition.assignment.strategy"
	serverSide := k.text("consumer.group.protocol") == "consumer" || named.ServerSide() && !k.isSet("consumer.group.protocol")
	if serverSide {
		selected, property = assignor.Uniform, "group.remote.assignor"
		if k.text("consumer.group.remote.assignor") == "range" {
			selected = assignor.ServerRange
		}
		if named == assignor.Range {
			named = assignor.ServerRange
		}
	}
	switch {
	case named == "":
		named = selected
	case named.ServerSide() != serverSide:
		return finding.Invalid("consumers.assignor", "remove the assignor or kafka.consumer.group.protocol",
			"%s does not work with group.protocol=%s", named, k.text("consumer.group.protocol"))
	case named != selected && k.isSet("consumer."+property):
		return finding.Invalid("consumers.assignor", "remove one", "kafka.consumer.%s selects %s", property, selected)
	}
	s.Consumers.Assignor = Assignor(named)
	return nil
}

// StatedAssignor returns the assignor that consumers.assignor or a Kafka property selects, or "" if none does.
func (s *Scenario) StatedAssignor() assignor.Assignor {
	selecting := []string{"consumer.partition.assignment.strategy", "consumer.group.protocol", "consumer.group.remote.assignor"}
	resolved := *s
	if slices.ContainsFunc(selecting, s.Kafka.isSet) {
		_ = resolved.resolveAssignor() // Resolve reports a contradiction.
	}
	return assignor.Assignor(resolved.Consumers.Assignor)
}

// checkGroupProtocol rejects the combinations with which the Java consumer refuses to start.
func (s *Scenario) checkGroupProtocol() *finding.FieldError {
	k := &s.Kafka
	if !s.serverSide() {
		if k.isSet("consumer.group.remote.assignor") {
			return finding.Invalid("kafka.consumer.group.remote.assignor", "add group.protocol: consumer",
				"does not apply to the classic group protocol")
		}
	} else {
		for _, p := range [][2]string{
			{"heartbeat.interval.ms", "kafka.broker.group.consumer.heartbeat.interval.ms"},
			{"session.timeout.ms", "kafka.broker.group.consumer.session.timeout.ms"},
			{"partition.assignment.strategy", "group.remote.assignor"},
		} {
			if k.isSet("consumer." + p[0]) {
				return finding.Invalid("kafka.consumer."+p[0], "replace it with "+p[1], "does not apply with group.protocol=consumer")
			}
		}
	}
	heartbeat, timeout := s.groupProperty("heartbeat.interval.ms"), s.groupProperty("session.timeout.ms")
	if k.number(heartbeat) >= k.number(timeout) {
		return finding.Invalid("kafka."+timeout, fmt.Sprintf("set kafka.%s to %d", heartbeat, max(1, k.number(timeout)/3)),
			"%s ms is not longer than the heartbeat interval of %s ms", k.text(timeout), k.text(heartbeat))
	}
	return nil
}

// groupProperty returns the path of a consumer property that KIP-848 moves to the broker.
func (s *Scenario) groupProperty(name string) string {
	if s.serverSide() {
		return "broker.group.consumer." + name
	}
	return "consumer." + name
}

func (s *Scenario) serverSide() bool { return assignor.Assignor(s.Consumers.Assignor).ServerSide() }

// unkeyed returns the client's placement of records without a key, with the batching of kafka.producer.
func (s *Scenario) unkeyed() *routers.Unkeyed {
	u, k := new(routers.DefaultUnkeyed(s.topic.Client)), &s.Kafka
	if s.Consumers.Model == FIFO {
		return u
	}
	if k.isSet("producer.linger.ms") {
		u.Linger = time.Duration(k.duration("producer.linger.ms"))
	}
	if k.isSet("producer.batch.size") {
		u.BatchBytes = int(k.number("producer.batch.size"))
	}
	return u
}

// kafkaConfig returns the settings of the Kafka model.
func (s *Scenario) kafkaConfig() *sim.Kafka {
	k := &s.Kafka
	c := &sim.Kafka{
		Delay:               cmp.Or(int64(k.TransportDelay), sim.DefaultKafka(sim.Eager).Delay),
		Linger:              k.duration("producer.linger.ms"),
		BatchBytes:          k.number("producer.batch.size"),
		ProducerMetadataAge: k.duration("producer.metadata.max.age.ms"),
		ConsumerMetadataAge: k.duration("consumer.metadata.max.age.ms"),
		MaxPollRecords:      k.number("consumer.max.poll.records"),
		MaxPollInterval:     k.duration("consumer.max.poll.interval.ms"),
		PartitionFetchBytes: k.number("consumer.max.partition.fetch.bytes"),
		FetchBytes:          k.number("consumer.fetch.max.bytes"),
		FetchMinBytes:       k.number("consumer.fetch.min.bytes"),
		FetchWait:           k.duration("consumer.fetch.max.wait.ms"),
		Heartbeat:           k.duration(s.groupProperty("heartbeat.interval.ms")),
		ResetLatest:         k.text("consumer.auto.offset.reset") == "latest",
		RecordLocks:         k.number("broker.group.share.partition.max.record.locks"),
		LockDuration:        k.duration("broker.group.share.record.lock.duration.ms"),
	}
	if k.text("consumer.enable.auto.commit") == "true" {
		c.CommitInterval = k.duration("consumer.auto.commit.interval.ms")
	}
	return c
}
