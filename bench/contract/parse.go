package contract

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// Fields of a contract that are no rules.
const (
	topicField       = "topic"
	clientField      = "client"
	keyEncodingField = "keyEncoding"
	byField          = "by"

	scenarioField     = "scenario"
	strategyField     = "strategy"
	acknowledgedField = "acknowledged"
)

// A ContractError says what is wrong with a contract, where, and what to do about
// it.
type ContractError = config.Error

const notYAMLFix = "a contract is YAML, and is named before the file of keys"

// Parse reads the contracts of a file, one a YAML document; documents are
// separated by a line of three dashes. There is at least one, and no topic has
// two. Decoding is strict: an unknown field, a field given twice, a value of the
// wrong type or out of its range is a [*ContractError]. Name is the file's, for
// messages.
//
// The KafkaTopic of Strimzi and the topic of topicctl are contracts, too, which
// state a topic and its partitions; the other fields of such a document are not
// looked at, nor are other resources of Kubernetes. Of a plan file the field
// contract is read.
func Parse(r io.Reader, name string) ([]*Contract, error) {
	var text bytes.Buffer
	documents, err := config.Parse(io.TeeReader(r, &text), name)
	if problem := (*config.Error)(nil); errors.As(err, &problem) && strings.HasPrefix(problem.Problem, "not YAML") {
		problem.Fix = notYAMLFix
	}
	if err != nil {
		return nil, err
	}
	var contracts []*Contract
	for _, d := range documents {
		c, err := (&contractFile{d, text.Bytes()}).read()
		if err != nil {
			return nil, err
		}
		if c == nil {
			continue
		}
		for _, other := range contracts {
			if other.Topic == c.Topic {
				return nil, d.ErrorAtLine(c.LineOf(topicField), topicField, fmt.Sprintf("%s has a contract on line %d already", config.Quote(c.Topic), other.Line), "keep one of them")
			}
		}
		contracts = append(contracts, c)
	}
	if len(contracts) == 0 {
		return nil, &ContractError{Name: name, Problem: "no contract in it", Fix: "write at least topic, client and partitions"}
	}
	Link(contracts)
	return contracts, nil
}

// A contractFile is a document that is being decoded.
type contractFile struct {
	*config.Document
	text []byte // of the whole file
}

// A decoder takes the value of a field of a contract.
type decoder struct {
	field  string
	decode func(f *contractFile, c *Contract, field string, value *config.Node) error
}

// decoders are in the order in which the documentation lists the fields.
var decoders = []decoder{
	{topicField, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		c.Topic, err = f.name(field, v, "a topic", "orders")
		return err
	}},
	{clientField, (*contractFile).client},
	{RulePartitions, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		c.Partitions, err = f.whole(field, v, MaxPartitions)
		return err
	}},
	{keyEncodingField, (*contractFile).keyEncoding},
	{byField, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		if c.By, err = placement.ParseWeight(v.Text); err != nil {
			return f.ErrorAtNode(v, field, v.Shown()+" is not a unit of load", "write records or bytes")
		}
		return nil
	}},
	{RuleMaxImbalance, (*contractFile).imbalance},
	{RuleMaxKeyShare, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		c.MaxKeyShare, err = f.share(field, v)
		return err
	}},
	{RuleMinDistinctKeys, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		c.MinDistinctKeys, err = f.whole(field, v, partition.MaxKeys)
		return err
	}},
	{RuleAllowedGrowth, (*contractFile).growth},
	{RuleAllowedClients, (*contractFile).clients},
	{RuleMaxReorderedShare, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		c.MaxReorderedShare, err = f.share(field, v)
		return err
	}},
	{scenarioField, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		c.Scenario, err = f.name(field, v, "a scenario", "peak.yaml")
		return err
	}},
	{strategyField, (*contractFile).strategy},
	{RuleCoPartitionedWith, (*contractFile).coPartitionedWith},
	{RuleDeadLetterOf, func(f *contractFile, c *Contract, field string, v *config.Node) (err error) {
		c.DeadLetterOf, err = f.name(field, v, "a topic", "orders")
		return err
	}},
	{RuleWorkers, (*contractFile).workers},
	{RuleOffsetAsVersion, (*contractFile).offsetAsVersion},
	{acknowledgedField, (*contractFile).acknowledged},
}

// contract decodes the document.
func (f *contractFile) contract() (*Contract, error) {
	if f.Root.Kind != config.Map {
		fix := "write fields, such as topic: orders; the contract is named before the file of keys"
		if f.Root.Kind == config.List {
			fix = "write several contracts as documents, with --- on a line between them"
		}
		return nil, f.ErrorAtNode(f.Root, "", "not a contract", fix)
	}
	c := &Contract{Name: f.Name, lines: map[string]int{}}
	for _, entry := range f.Root.Fields {
		field := entry.Name
		at := slices.IndexFunc(decoders, func(d decoder) bool { return d.field == field })
		if at < 0 {
			return nil, f.ErrorAtNode(entry.Key(), "", "unknown field "+config.Quote(field), config.Suggest(field, fieldNames()))
		}
		c.lines[field] = entry.Line
		if c.Line == 0 {
			c.Line = entry.Line
		}
		if entry.Value.Kind == config.Null {
			return nil, f.ErrorAtNode(entry.Key(), field, "has no value", "write one, or leave the field out")
		}
		if err := decoders[at].decode(f, c, field, entry.Value); err != nil {
			return nil, err
		}
	}
	for _, field := range []string{topicField, clientField, RulePartitions} {
		if c.lines[field] == 0 {
			return nil, f.ErrorAtLine(c.Line, "", field+" is missing", "a contract states topic, client and partitions")
		}
	}
	return c, f.together(c)
}

// together returns what is wrong with fields that need others.
func (f *contractFile) together(c *Contract) error {
	for _, row := range [][2]string{{RuleMaxReorderedShare, scenarioField}, {scenarioField, RuleMaxReorderedShare}, {strategyField, scenarioField}} {
		if c.lines[row[0]] > 0 && c.lines[row[1]] == 0 {
			return f.ErrorAtLine(c.lines[row[0]], row[0], "there is no "+row[1], "write maxReorderedShare and scenario, as in maxReorderedShare: 0.1 % and scenario: peak.yaml")
		}
	}
	for _, row := range []struct {
		field  string
		topics []string
	}{{RuleCoPartitionedWith, c.CoPartitionedWith}, {RuleDeadLetterOf, []string{c.DeadLetterOf}}} {
		if slices.Contains(row.topics, c.Topic) {
			return f.ErrorAtLine(c.lines[row.field], row.field, config.Quote(c.Topic)+" is the topic itself", "name another topic")
		}
	}
	return nil
}

func fieldNames() (names []string) {
	for _, d := range decoders {
		names = append(names, d.field)
	}
	return names
}

// name returns the name of something, such as a topic.
func (f *contractFile) name(field string, v *config.Node, of, example string) (string, error) {
	isName := v.Kind == config.String || v.Kind == config.Number // a topic may be called 2024
	if !isName || v.Text == "" || !utf8.ValidString(v.Text) {
		return "", f.ErrorAtNode(v, field, v.Shown()+" is not the name of "+of, "write a name, as in "+example)
	}
	return v.Text, nil
}

func (f *contractFile) client(c *Contract, field string, v *config.Node) (err error) {
	c.Client, err = f.preset(field, v)
	return err
}

// preset returns the client of a name.
func (f *contractFile) preset(field string, v *config.Node) (*partition.Client, error) {
	if v.Kind != config.String {
		return nil, f.ErrorAtNode(v, field, v.Shown()+" is not the name of a client", "write a preset, as in java (keyspread map --clients lists them)")
	}
	client, err := partition.Lookup(v.Text)
	if err != nil {
		return nil, f.ErrorAtNode(v, field, err.Error(), "")
	}
	return client, nil
}

func (f *contractFile) keyEncoding(c *Contract, field string, v *config.Node) error {
	if v.Kind != config.String {
		return f.ErrorAtNode(v, field, v.Shown()+" is not a key encoding", "write one of "+partition.KeyEncodingNames)
	}
	encoding, err := partition.ParseKeyEncoding(v.Text)
	if err != nil {
		return f.ErrorAtNode(v, field, err.Error(), "")
	}
	c.KeyEncoding = encoding
	return nil
}

// whole returns a number from 1 to most in plain digits: 012 and 1e3 have several
// meanings.
func (f *contractFile) whole(field string, v *config.Node, upper int) (int, error) {
	fix := fmt.Sprintf("write a whole number from 1 to %d", upper)
	switch n, err := strconv.Atoi(v.Text); {
	case v.Kind == config.Number && err == nil && strconv.Itoa(n) == v.Text:
		if n >= 1 && n <= upper {
			return n, nil
		}
		if n < 1 {
			return 0, f.ErrorAtNode(v, field, fmt.Sprintf("%d is below 1", n), fix)
		}
		return 0, f.ErrorAtNode(v, field, fmt.Sprintf("%d is above %d", n, upper), fix)
	case v.Kind == config.Number:
		if x, ok := number(v); ok && x >= 1 && x <= float64(upper) && x == math.Trunc(x) && strings.Contains(v.Text, ".") {
			fix = fmt.Sprintf("write %.0f", x)
		}
	case v.Kind == config.String && err == nil && n >= 1 && n <= upper:
		fix = fmt.Sprintf("write %d, without quotes", n)
	}
	return 0, f.ErrorAtNode(v, field, v.Shown()+" is not a whole number in plain digits", fix)
}

// number returns a finite number of 0 or more in plain digits.
func number(v *config.Node) (float64, bool) {
	if v.Kind == config.Number {
		return plainNumber(v.Text)
	}
	return 0, false
}

func plainNumber(text string) (float64, bool) {
	for _, c := range []byte(text) {
		if (c < '0' || c > '9') && c != '.' && c != '-' {
			return 0, false
		}
	}
	x, err := strconv.ParseFloat(text, 64)
	return x, err == nil
}

func (f *contractFile) imbalance(c *Contract, field string, v *config.Node) error {
	const fix = "write 1 or more, as in 1.5: the heaviest partition's load / the mean load"
	x, ok := number(v)
	if !ok {
		return f.ErrorAtNode(v, field, v.Shown()+" is not a number in plain digits", fix)
	}
	if x < 1 {
		return f.ErrorAtNode(v, field, v.Shown()+" is below 1", fix)
	}
	c.MaxImbalance = x
	return nil
}

// share returns a share above 0.
func (f *contractFile) share(field string, v *config.Node) (float64, error) {
	const fix = "write a share above 0, up to 1 or 100 %, as in 0.2 or 20 %"
	x, ok := number(v)
	if v.Kind == config.String {
		if percent, isPercent := strings.CutSuffix(v.Text, "%"); isPercent {
			// The exponent keeps the share exact: 33.3 / 100 is not 0.333.
			if percent = strings.TrimSpace(percent); percent != "" {
				if _, ok = plainNumber(percent); ok {
					x, _ = strconv.ParseFloat(percent+"e-2", 64)
				}
			}
		}
	}
	switch {
	case !ok:
		return 0, f.ErrorAtNode(v, field, v.Shown()+" is not a share", fix)
	case x > 1 && x <= 100:
		return 0, f.ErrorAtNode(v, field, v.Shown()+" is above 1", fmt.Sprintf("write %s %%, if that is meant", strconv.FormatFloat(x, 'f', -1, 64)))
	case x <= 0 || x > 1:
		return 0, f.ErrorAtNode(v, field, v.Shown()+" is out of range", fix)
	}
	return x, nil
}

func (f *contractFile) growth(c *Contract, field string, v *config.Node) error {
	c.AllowedGrowth = []int{}
	return f.each(field, v, "[24, 48]", func(item *config.Node) error {
		n, err := f.whole(field, item, MaxPartitions)
		if err != nil {
			return err
		}
		if slices.Contains(c.AllowedGrowth, n) {
			return f.ErrorAtNode(item, field, fmt.Sprintf("%d is listed twice", n), "leave one out")
		}
		c.AllowedGrowth = append(c.AllowedGrowth, n)
		return nil
	})
}

func (f *contractFile) clients(c *Contract, field string, v *config.Node) error {
	c.AllowedClients = []*partition.Client{}
	return f.each(field, v, "[java, franz-go]", func(item *config.Node) error {
		client, err := f.preset(field, item)
		if err != nil {
			return err
		}
		if slices.Contains(c.AllowedClients, client) {
			return f.ErrorAtNode(item, field, item.Shown()+" is listed twice", "leave one out")
		}
		c.AllowedClients = append(c.AllowedClients, client)
		return nil
	})
}

// each calls use with every item of a list.
func (f *contractFile) each(field string, v *config.Node, example string, use func(*config.Node) error) error {
	if v.Kind != config.List {
		return f.ErrorAtNode(v, field, v.Shown()+" is not a list", "write a list, as in "+example)
	}
	for _, item := range v.Items {
		if err := use(item); err != nil {
			return err
		}
	}
	return nil
}
