package deploy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Schema identifies the format and version of [Plan] files.
const Schema = "keyspread/plan/v1"

// A Plan lists the keys and tenants of a topic that need special placement. It is stored as JSON:
//
//	{
//	  "schema": "keyspread/plan/v1",
//	  "client": "java",
//	  "partitions": 12,
//	  "salted": [{"key": "user-8831", "salts": 8, "place": "placed", "choose": "random"}],
//	  "isolated": {"keys": [{"key": "bot-1"}], "partitions": 2, "place": "round-robin"}
//	}
//
// A key that is both isolated and salted is split over the isolated partitions.
//
// A routing table names the partitions of each key. It cannot be combined with other placements:
//
//	"table": [{"key": "user-8831", "partitions": [0, 5, 7]}, {"key": "bot-1", "partitions": [3]}]
type Plan struct {
	Schema      string        `json:"schema"`
	Client      string        `json:"client"`                // Kafka client preset for unlisted keys
	KeyEncoding string        `json:"keyEncoding,omitempty"` // defaults to raw
	Partitions  int           `json:"partitions"`            // planned partition count
	Table       []Route       `json:"table,omitempty"`
	Salted      []SaltedKey   `json:"salted,omitempty"`
	Isolated    *IsolatedKeys `json:"isolated,omitempty"`
	TwoChoices  *TwoChoices   `json:"twoChoices,omitempty"`
	Overflow    *Overflow     `json:"overflow,omitempty"`

	Tenants map[string]TenantPlan `json:"tenants,omitempty"`
	Others  *TenantPlan           `json:"otherTenants,omitempty"` // quota for each unlisted tenant
	QuotaBy string                `json:"quotaBy,omitempty"`      // quota unit: records or bytes
}

// A SaltedKey is a hot key that is split over several partitions. See [salting.Salted].
type SaltedKey struct {
	partition.KeyText
	Salts  int    `json:"salts"`            // 1 to 65536
	Place  string `json:"place,omitempty"`  // hashed (default) or placed
	Choose string `json:"choose,omitempty"` // random (default), round-robin or record
}

// IsolatedKeys lists hot keys that use reserved partitions. See [salting.Isolated].
type IsolatedKeys struct {
	Keys       []partition.KeyText `json:"keys"`
	Partitions int                 `json:"partitions"`      // number of partitions reserved at the end of the topic
	Place      string              `json:"place,omitempty"` // hashed (default) or round-robin
}

// TwoChoices gives every key a second candidate partition. See [salting.TwoChoices].
type TwoChoices struct {
	Seed uint64 `json:"seed"` // seed of the second hash, shared by all producers
}

// Load reads and validates a plan file.
func Load(r io.Reader) (*Plan, error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	var head struct {
		Schema string `json:"schema"`
	}
	if err := json.Unmarshal(text, &head); err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	if head.Schema != Schema {
		return nil, wrongSchema(head.Schema)
	}
	var file struct {
		Plan
		advice
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&file); err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	p := &file.Plan
	if p.Partitions == 0 && file.Plans != nil {
		return nil, errors.New("plan: the file has no placement: either no plan is feasible (see plans[0].obstacle), " +
			"or the hot keys are redacted and the plan must be made from real keys")
	}
	if err := p.Check(); err != nil {
		return nil, err
	}
	return p, nil
}

// advice lists the explanatory fields that "keyspread plan" also writes, so that strict decoding
// accepts them.
type advice struct {
	Topic, Input, Basis, Contract, Findings                    json.RawMessage
	Steps, Undo, Groups                                        json.RawMessage
	Parameters, Need, Plans, Counts, Today, Margin             json.RawMessage
	OversizedKey, Window, Skew, Brokers                        json.RawMessage
	AssumedKeys, UnkeyedShare, AssumedRecordBytes, IgnoresKeys json.RawMessage
}

func wrongSchema(schema string) error {
	switch {
	case schema == "":
		return fmt.Errorf("plan: missing schema: want %q", Schema)
	case strings.HasPrefix(schema, "keyspread/plan/"):
		return fmt.Errorf("plan: schema %q is an unsupported version: want %q", schema, Schema)
	}
	return fmt.Errorf("plan: schema %q is not a plan: want %q", schema, Schema)
}

// Check returns an error for the first invalid field.
func (p *Plan) Check() error {
	_, _, err := p.Builder(0)
	return err
}

// Partitioner returns a partitioner that implements the plan. Records that the client does not
// hash may go to any available partition, unless the plan reserves partitions or counts their load.
func (p *Plan) Partitioner(o Options) (kgo.Partitioner, error) {
	keys, build, err := p.Builder(o.Seed)
	if err != nil {
		return nil, err
	}
	if names := p.dedicatedTenants(); names != nil {
		if o.Tenant == nil {
			return nil, errors.New("plan: Options.Tenant is required because some tenants have dedicated partitions")
		}
		o.tenants = make(map[string]int32, len(names))
		for i, name := range names {
			o.tenants[name] = int32(i)
		}
	} else if p.Isolated == nil && !p.countsLoad() {
		c, _ := partition.Lookup(p.Client) // validated by Builder
		o.canReroute = func(key []byte) bool {
			rule := c.RuleOf(key)
			return !rule.Decides() && rule != partition.Refused
		}
	}
	return New(keys, build, o)
}

// Builder returns a table of the plan's keys and a Builder for its router, using the given random
// seed.
func (p *Plan) Builder(seed uint64) (*partition.KeyTable, partition.Builder, error) {
	if p.Schema != Schema {
		return nil, nil, wrongSchema(p.Schema)
	}
	c, err := partition.Lookup(p.Client)
	if err != nil {
		return nil, nil, fmt.Errorf("plan: %w", err)
	}
	if c.System != "Kafka" {
		return nil, nil, fmt.Errorf("plan: client %s is for %s, but plans support only Kafka", c.Name, c.System)
	}
	encoding, err := partition.ParseKeyEncoding(cmp.Or(p.KeyEncoding, "raw"))
	if err != nil {
		return nil, nil, fmt.Errorf("plan: %w", err)
	}
	if err := c.Allows(p.Partitions); err != nil {
		return nil, nil, fmt.Errorf("plan: %w", err)
	}
	c = c.ForEncoding(encoding)
	unkeyed := partition.DefaultUnkeyed(c)
	unkeyed.Seed = seed
	build := partition.NewMapping(c, unkeyed)
	if p.TwoChoices != nil {
		build = salting.TwoChoices{Client: c, Unkeyed: unkeyed, Seed: p.TwoChoices.Seed}.Builder()
	}
	if build, err = p.overflow(seed, build); err != nil {
		return nil, nil, err
	}
	keys := &namedKeys{client: c, encoding: encoding, index: make(map[string]int32), table: new(partition.KeyTable)}
	if build, err = p.table(keys, seed, build); err != nil {
		return nil, nil, err
	}
	isolated, err := p.isolated(keys) // Round robin follows key indexes, so add these keys first.
	if err != nil {
		return nil, nil, err
	}
	if build, err = p.salted(keys, seed, build); err != nil {
		return nil, nil, err
	}
	if p.Isolated != nil {
		build = isolated.Builder(build)
	}
	if err := p.checkTenants(); err != nil {
		return nil, nil, err
	}
	build = p.dedicate(build)
	if _, err := build(keys.table, p.Partitions); err != nil {
		return nil, nil, fmt.Errorf("plan: %w", err)
	}
	return keys.table, build, nil
}

// salted adds the plan's salting to build, with one wrapper per group of keys with equal settings.
func (p *Plan) salted(keys *namedKeys, seed uint64, build partition.Builder) (partition.Builder, error) {
	var configs []salting.Salted
	hot := make(map[int][]int32)
	seen := make(map[int32]bool)
	for i, s := range p.Salted {
		where := fmt.Sprintf("plan: salted[%d]", i)
		k, err := keys.add(s.KeyText)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", where, err)
		}
		if seen[k] {
			return nil, fmt.Errorf("%s: key %q is salted twice", where, keys.table.Key(int(k)))
		}
		seen[k] = true
		if s.Salts < 1 || s.Salts > salting.MaxSalts {
			return nil, fmt.Errorf("%s: %d salts: want 1 to %d", where, s.Salts, salting.MaxSalts)
		}
		config := salting.Salted{Salts: s.Salts, Seed: seed, Encoding: keys.encoding}
		switch s.Place {
		case "", "hashed":
		case "placed":
			config.Place = salting.Placed
		default:
			return nil, fmt.Errorf("%s: place %q: want hashed or placed", where, s.Place)
		}
		switch s.Choose {
		case "", "random":
		case "round-robin":
			config.Choose = salting.ByRoundRobin
		case "record":
			config.Choose = salting.ByRecord
		default:
			return nil, fmt.Errorf("%s: choose %q: want random, round-robin or record", where, s.Choose)
		}
		at := slices.Index(configs, config)
		if at < 0 {
			at = len(configs)
			configs = append(configs, config)
		}
		hot[at] = append(hot[at], k)
	}
	for i, config := range configs {
		config.Hot = hotkeys.List(hot[i]...)
		build = config.Builder(build)
	}
	return build, nil
}

func (p *Plan) isolated(keys *namedKeys) (isolated salting.Isolated, err error) {
	if p.Isolated == nil {
		return isolated, nil
	}
	const where = "plan: isolated"
	isolated.Partitions = p.Isolated.Partitions
	var hot []int32
	for i, text := range p.Isolated.Keys {
		k, err := keys.add(text)
		if err != nil {
			return isolated, fmt.Errorf("%s.keys[%d]: %w", where, i, err)
		}
		if int(k) < i { // The key was added earlier, or its index would be i.
			return isolated, fmt.Errorf("%s.keys[%d]: key %q is isolated twice", where, i, keys.table.Key(int(k)))
		}
		hot = append(hot, k)
	}
	if len(hot) == 0 {
		return isolated, fmt.Errorf("%s: the key list is empty", where)
	}
	switch p.Isolated.Place {
	case "", "hashed":
	case "round-robin":
		isolated.RoundRobin = true
	default:
		return isolated, fmt.Errorf("%s: place %q: want hashed or round-robin", where, p.Isolated.Place)
	}
	isolated.Hot = hotkeys.List(hot...)
	return isolated, nil
}

// namedKeys collects the keys listed in a plan.
type namedKeys struct {
	client   *partition.Client
	encoding partition.KeyEncoding
	index    map[string]int32
	table    *partition.KeyTable
}

// add returns the index of a key, adding it to the table if necessary.
func (n *namedKeys) add(text partition.KeyText) (int32, error) {
	b, err := text.Bytes()
	if err != nil {
		return 0, err
	}
	if b == nil {
		return 0, errors.New("the null key cannot be salted or isolated, or be listed in a table")
	}
	if _, needed := n.encoding.Schema(); needed {
		return 0, fmt.Errorf("keyEncoding %v needs a schema, which plans do not store: "+
			"use hex with serialised keys, or avro-string:ID if the key is a plain string", n.encoding)
	}
	key, err := n.encoding.AppendKey(nil, string(b))
	if err != nil {
		return 0, fmt.Errorf("key %q is not a valid %s: %w", b, n.encoding, err)
	}
	if k, known := n.index[string(key)]; known {
		return k, nil
	}
	if why := n.client.UnplacedReason(key); why != "" {
		return 0, fmt.Errorf("client %s does not hash key %q: %s", n.client.Name, b, why)
	}
	k, err := n.table.Add(key, 0, 0, 0)
	if err != nil {
		return 0, err
	}
	n.index[string(key)] = int32(k)
	return int32(k), nil
}
