package main

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

// topicName returns the name of a scanned topic, or guesses one from the path of an input.
func topicName(path string, in *input.Input) string {
	switch {
	case in.Scan != nil:
		return in.Scan.Topic
	case path == "-" || in.Traffic.KeySpace != nil:
		return "topic"
	}
	return fileStem(path)
}

// site returns what the steps need to address a topic. The input may be nil.
func (r *runner) site(topic string, in *input.Input) views.Site {
	s := views.Site{
		Topic: topic, Bootstrap: "localhost:9092", CommandConfig: r.kafka.configFile,
		HasProperties: r.kafka.properties != nil,
	}
	if in == nil || in.Scan == nil || !isTopic(in.Profile.Sources[0].Name) {
		return s
	}
	address, _ := splitTopicURL(in.Profile.Sources[0].Name)
	if address == "" {
		// Only the file is read, because -X and the environment are never printed.
		if config, err := kafka.LoadConfig(s.CommandConfig, nil, nil); err == nil {
			address = config.Get("bootstrap.servers")
		}
	}
	if address != "" && address != demoAddress {
		s.Bootstrap = address
	}
	return s
}

// site adds the files of a plan. The output of this run can be deployed only if it has the real keys.
func (o *planOptions) site(r *runner, hasRealKeys bool) views.Site {
	s := r.site(o.name, o.input)
	s.Table = o.export
	s.PlanFile = r.output
	if r.format != reports.JSON || r.output == "" || r.output == "-" || !hasRealKeys {
		s.PlanFile = "plan.json"
		s.Save = r.commandLine("output", "format", "figures", "verbose", "redact") + " -o plan.json"
	}
	s.Live = isTopic(r.cli.Args().First())
	if !s.Live {
		return s
	}
	for _, flag := range []string{"key", "tenant", "key-schema", "value-schema", "schema-registry"} {
		value := r.cli.String(flag)
		hasPassword := flag == "schema-registry" && strings.Contains(value, "@")
		if r.isSet(flag) && !hasPassword {
			s.FieldFlags += fmt.Sprintf(" --%s %s", flag, input.ShellQuote(value))
		}
	}
	return s
}
