package contract

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	tfjson "github.com/hashicorp/terraform-json"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/partition"
)

// topicTypes gives the attributes of each supported Terraform resource type.
var topicTypes = map[string]struct{ name, partitions string }{
	"aiven_kafka_topic":          {"topic_name", "partitions"},       // aiven/aiven
	"aws_msk_topic":              {"name", "partition_count"},        // hashicorp/aws
	"confluent_kafka_topic":      {"topic_name", "partitions_count"}, // confluentinc/confluent
	"google_managed_kafka_topic": {"topic_id", "partition_count"},    // hashicorp/google
	"kafka_topic":                {"name", "partitions"},             // Mongey/kafka
	"redpanda_topic":             {"name", "partition_count"},        // redpanda-data/redpanda
}

var (
	terraformOutput = regexp.MustCompile(`"(terraform_version|applyable|resource_changes)"\s*:|"(terraform|tofu)\.ui"`)
	binaryPlan      = regexp.MustCompile(`(?s)^PK\x03\x04.{1,26}tfplan`) // a zip file that starts with this entry
	possibleTopic   = regexp.MustCompile(`topic|eventhub|manifest`)
	possibleCount   = regexp.MustCompile(`partition(s|_count|_num)\w*[\\"]*: ?[\\"]*\d+`)
)

const showPlan = "run terraform plan -out=tfplan && terraform show -json tfplan > plan.json"

// A resource is the part of a contract that comes from a Terraform plan.
type resource struct {
	address  string
	before   int  // partition count before the plan is applied; 0 for a new topic
	deleted  bool // the contract describes a topic that the plan deletes
	replaces bool // the plan also deletes an earlier topic at this address
	declared int  // partition count in the merged contract file; 0 without one
}

// IsTerraform reports whether r starts like the output of Terraform or OpenTofu, without consuming it. It returns a
// [*config.Error] for a binary plan. Such files hold secrets, so they must not reach a parser that quotes its input.
func IsTerraform(r *bufio.Reader, name string) (bool, error) {
	start, _ := r.Peek(r.Size()) // The next read reports any error.
	if binaryPlan.Match(start) {
		return true, &config.Error{Name: name, Problem: "this is a binary Terraform plan",
			Fix: "run terraform show -json " + input.ShellQuote(name) + " > plan.json"}
	}
	return terraformOutput.MatchString(strings.ReplaceAll(string(start), "\x00", "")), nil // PowerShell writes UTF-16.
}

// ParseTerraform reads the output of "terraform show -json PLAN". It returns a contract for each topic that exists
// after the plan is applied, and one for each topic that is deleted. A replaced topic has both. Pass them to [Merge].
// It calls note for what it cannot check. Invalid input yields a [*config.Error].
//
// Contracts and errors contain only resource addresses, topic names and partition counts. The address replaces a
// sensitive name. See https://developer.hashicorp.com/terraform/internals/json-format.
func ParseTerraform(r io.Reader, name string, note func(string)) ([]*Contract, error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	invalid := func(problem, fix string) ([]*Contract, error) {
		return nil, &config.Error{Name: name, Problem: problem, Fix: fix}
	}
	var plan tfjson.Plan
	var status struct{ Errored bool } // tfjson omits this field.
	switch err := errors.Join(json.Unmarshal(text, &status), json.Unmarshal(text, &plan)); {
	case !json.Valid(text):
		return invalid("this Terraform output is not a single JSON document in UTF-8", showPlan)
	case plan.PlannedValues == nil:
		return invalid("this Terraform output is not a plan", showPlan)
	case err != nil:
		return invalid(err.Error(), "update keyspread")
	case status.Errored:
		return invalid("the plan is incomplete, because planning failed", "fix the errors of terraform plan")
	}
	client, err := partition.Lookup(AssumedClient)
	if err != nil {
		return nil, err
	}
	var contracts []*Contract
	add := func(topic string, partitions int, r resource) {
		contracts = append(contracts, &Contract{Topic: topic, Partitions: partitions, Client: client,
			ClientAssumed: true, Name: name, Line: 1, manifest: true, resource: &r})
	}
	for _, r := range plan.ResourceChanges {
		if r == nil || r.Change == nil || r.Mode != tfjson.ManagedResourceMode || r.Change.Actions.Forget() {
			continue
		}
		c := r.Change
		deletes, creates := slices.Contains(c.Actions, tfjson.ActionDelete), slices.Contains(c.Actions, tfjson.ActionCreate)
		if _, ok := topicTypes[r.Type]; !ok {
			if changesUnsupportedTopic(r) {
				return invalid(fmt.Sprintf("%s changes partitions, but type %s is not supported", r.Address, r.Type),
					"review it, and remove it with jq 'del(.resource_changes[] | select(.type == \""+r.Type+"\"))'")
			}
			continue
		}
		oldTopic, before := topicOf(r, c.Before, c.BeforeSensitive)
		topic, after := topicOf(r, c.After, c.AfterSensitive)
		count := topicTypes[r.Type].partitions
		resizes := attribute(c.Before, count) != attribute(c.After, count)
		if deletes && before == 0 || c.Actions.Update() && resizes && min(before, after) == 0 {
			return invalid(fmt.Sprintf("%s changes, but %s is sensitive, unset or unknown until apply", r.Address, count),
				"set it to a constant, or use nonsensitive()")
		}
		if deletes {
			add(oldTopic, before, resource{address: r.Address, before: before, deleted: true})
		}
		switch {
		case c.Actions.Delete():
		case after == 0:
			note(fmt.Sprintf("%s is not checked: %s is sensitive, unset or unknown until apply", r.Address, count))
		case creates:
			add(topic, after, resource{address: r.Address, replaces: deletes})
		default:
			add(topic, after, resource{address: r.Address, before: before})
		}
	}
	if len(contracts) == 0 {
		note(name + " contains no topic that can be checked")
	}
	return contracts, nil
}

// attribute returns a string, number or boolean of a JSON object, or else nil.
func attribute(object any, name string) any {
	fields, _ := object.(map[string]any)
	switch v := fields[name].(type) {
	case string, float64, bool:
		return v
	}
	return nil
}

// topicOf returns the topic in the values of a resource. A name that is sensitive or unknown is replaced by the
// address, and such a count by 0.
func topicOf(r *tfjson.ResourceChange, values, sensitive any) (topic string, partitions int) {
	public := func(name string) any {
		if sensitive == true || attribute(sensitive, name) == true {
			return nil
		}
		return attribute(values, name)
	}
	topic, _ = public(topicTypes[r.Type].name).(string)
	if topic == "" {
		topic = r.Address
	}
	if n, _ := public(topicTypes[r.Type].partitions).(float64); 1 <= n && n <= MaxPartitions {
		partitions = int(n)
	}
	return topic, partitions
}

// changesUnsupportedTopic reports whether a resource looks like a topic, and is deleted or resized. Topics without
// partitions, such as those of SNS, do not count.
func changesUnsupportedTopic(r *tfjson.ResourceChange) bool {
	counts := func(values any) []string {
		text, _ := json.Marshal(values) // The values came from JSON.
		return slices.Compact(possibleCount.FindAllString(string(text), -1))
	}
	if !possibleTopic.MatchString(r.Type) {
		return false
	}
	before := counts(r.Change.Before)
	return before != nil &&
		(slices.Contains(r.Change.Actions, tfjson.ActionDelete) || !slices.Equal(before, counts(r.Change.After)))
}

// Merge combines the results of [Parse] and [ParseTerraform], and links them. A contract supplies the client, limits
// and acknowledgements for each resource with its topic name. The resource supplies the partition count.
// A Strimzi or topicctl topic is deployed on its own, so it is never combined with a resource.
func Merge(contracts, resources []*Contract) ([]*Contract, error) {
	var all, declared []*Contract
	for _, c := range contracts {
		if c.manifest || findTopic(resources, c.Topic) == nil {
			all = append(all, c)
			c.notInPlan = !c.manifest && len(resources) > 0
			continue
		}
		declared = append(declared, c)
		for _, r := range resources {
			if r.Topic != c.Topic {
				continue
			}
			merged := *c
			if r.resource.deleted { // Limits do not apply to it.
				merged = *r
				merged.Name = c.Name
				merged.Line = c.Line
				merged.Acknowledged = c.Acknowledged
			}
			merged.Partitions = r.Partitions
			merged.resource = new(*r.resource)
			merged.resource.declared = c.Partitions
			all = append(all, &merged)
		}
	}
	for _, r := range resources {
		if findTopic(declared, r.Topic) == nil {
			all = append(all, r)
		}
	}
	remaining := slices.DeleteFunc(slices.Clone(all), (*Contract).deleted)
	Link(remaining)
	for _, c := range remaining {
		for _, related := range c.related() {
			for _, o := range remaining {
				if o.Topic == related.Topic && o.Partitions != related.Partitions && o.resource != nil {
					return nil, fmt.Errorf("%s:%d: topic %s is ambiguous, because %s and %s differ; "+
						"check one plan for each cluster", c.Name, c.Line, o.Topic, related.resource.address, o.resource.address)
				}
			}
		}
	}
	return all, nil
}

func (c *Contract) deleted() bool { return c.resource != nil && c.resource.deleted }

// hasFile reports whether a contract file or a manifest describes the topic.
func (c *Contract) hasFile() bool { return c.resource == nil || c.resource.declared > 0 }

// planOnly reports whether the topic has no client or limits from a file.
func (c *Contract) planOnly() bool { return !c.hasFile() || c.deleted() }

// terraformBaseline returns the topic as it is before the plan is applied. Everything but the partition count comes
// from the earlier contract, if there is one.
func (c *Contract) terraformBaseline(earlier *Baseline) *Baseline {
	b := &Baseline{Name: "the Terraform state"}
	if c.resource.before == 0 {
		if earlier != nil && !c.resource.replaces { // CI often plans without the state, and every topic then looks new.
			return earlier
		}
		return b
	}
	b.Contract = new(*c)
	if earlier != nil && earlier.Contract != nil {
		b.Contract = new(*earlier.Contract)
	} else if c.resource.declared == c.Partitions {
		b.Contract.AllowedGrowth = nil // The contract has the new count, so its list is about later growth.
	}
	b.Contract.Partitions = c.resource.before
	return b
}
