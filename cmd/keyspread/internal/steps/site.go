package steps

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

// A Site holds the names that the commands in the steps need.
type Site struct {
	Topic, Bootstrap string
	// Unnamed means that Topic is a placeholder, and Guessed that it is only the name of a file.
	Unnamed, Guessed bool

	CommandConfig string   // file of client properties; may be empty
	HasProperties bool     // the user also gave properties with -X, which are never printed
	Groups        []string // all groups that read the topic; nil if they are unknown
	Readers       []string // the same with share groups and those without offsets, even if the user has selected only some
	LeftOut       []string // the groups of the flags or of a deployed plan that the user has not selected
	// ShareGroups are the share groups that are known to read the topic.
	ShareGroups []string
	Uncommitted bool   // the user has said that the consumers read aborted records too
	Producer    string // the name that the user has given for the producers' client, such as spring-kafka; may be empty
	Spring      bool   // the user has said that the consumers use spring-kafka, whose library is Java

	// Retention is that of a live topic, or nil if it is unknown.
	Retention *profile.Retention

	// Switches means that the producers may not hash the planned key today, so that any key can move.
	Switches bool
	KeyField string // the planned key, if it is not the record's own
	// KeyExample is one value of KeyField. It may be zero.
	KeyExample partition.Name

	PlanFile       string  // where the plan is, or will be, saved as JSON
	QuickerClients string  // commands that simulate the request without linger.ms, and with a shorter network delay
	Stated         string  // this command with its measured throughput as a flag; empty if the user has stated that
	Save           string  // the command that writes PlanFile; empty if this run does
	LatestRate     float64 // records per second in the last minute of a live topic; 0 if unknown, or with a stated rate
	SavedRate      bool    // the rate is that of an earlier plan, because the input has none
	Live           bool    // the input is the topic itself
	FieldFlags     string  // the flags that decode its records and select their tenants, each after a space
}

// placeholder stands for a topic whose name is unknown, or is one that Kafka would refuse.
const placeholder = "TOPIC"

// NewSite returns what the steps need to address a topic. The input may be nil.
func NewSite(c input.Connection, topic setup.Value[string], in *formats.Input, consumerClient string) Site {
	s := Site{
		Topic: topic.V, Bootstrap: "localhost:9092", CommandConfig: c.ConfigFile,
		HasProperties: c.Properties != nil, Spring: consumerClient == "spring-kafka",
	}
	scanned := in != nil && in.Scan != nil
	switch {
	case words.NamesTopic(topic.V), topic.V == words.UnnamedTopic && topic.Origin >= setup.Observed:
		s.Guessed = topic.Origin <= setup.FromInput && !scanned
	case scanned && !topic.Stated():
		s.Topic = in.Scan.Topic
	default:
		s.Topic, s.Unnamed = placeholder, true
	}
	if config, err := kafka.LoadConfig(c.ConfigFile, c.Properties, nil); err == nil {
		s.Uncommitted = config.Get("isolation.level") == "read_uncommitted"
	}
	if !scanned || !input.IsTopic(in.Profile.Sources[0].Name) {
		return s
	}
	s.Retention = in.Scan.Retention
	address, _ := input.SplitTopicURL(in.Profile.Sources[0].Name)
	if address == "" {
		// Only the file is read, because -X and the environment are never printed.
		if config, err := kafka.LoadConfig(s.CommandConfig, nil, nil); err == nil {
			address = config.Get("bootstrap.servers")
		}
	}
	if address != "" && address != input.DemoAddress {
		s.Bootstrap = address
	}
	return s
}

func (s Site) configFlag() string {
	if s.CommandConfig == "" {
		return ""
	}
	return " --command-config " + words.ShellQuote(s.CommandConfig)
}

// tool returns a call of one of Kafka's scripts.
func (s Site) tool(name, arguments string) string {
	return fmt.Sprintf("%s --bootstrap-server %s%s %s", name, words.ShellQuote(s.Bootstrap), s.configFlag(), arguments)
}

func (s Site) describeGroups() string {
	arguments := "--describe"
	for _, group := range s.Groups {
		arguments += " --group " + words.ShellQuote(group)
	}
	if len(s.Groups) == 0 {
		arguments += " --all-groups"
	}
	return s.tool("kafka-consumer-groups.sh", arguments)
}

// withRemarks says what the reader must complete or check in the commands, in the first step that needs it.
func (s Site) withRemarks(steps []document.Step) []document.Step {
	add := func(text string, needs func(document.Step) bool) {
		if i := slices.IndexFunc(steps, needs); i >= 0 {
			steps[i].Text = words.Paragraph(steps[i].Text, text)
		}
	}
	namesTopic := func(step document.Step) bool {
		return strings.Contains(step.Command, "--topic ") || strings.Contains(step.Command, "--entity-name "+s.Topic) ||
			slices.ContainsFunc(step.Properties, func(p string) bool { return strings.Contains(p, "="+s.Topic) })
	}
	switch {
	case s.Unnamed:
		add(fmt.Sprintf("In these steps, replace %s with the name of the topic.", s.Topic), namesTopic)
	case s.Guessed:
		add(fmt.Sprintf("These steps assume that the topic is named %s, after the input.", s.Topic), namesTopic)
	}
	if s.HasProperties {
		add("The commands leave out your -X properties, so put those in a file for --command-config.",
			func(step document.Step) bool { return step.Command != "" })
	}
	return steps
}
