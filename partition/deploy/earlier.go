package deploy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// EarlierRouting holds the sections of an earlier plan that no other field of a [Plan] can express. Only [Load] makes
// one, and only this package runs it. It applies within the dedicated partitions of each tenant, and within the shared ones.
type EarlierRouting struct {
	Isolated   *reservedKeys `json:"isolated,omitempty"`   // keys that share the last partitions
	Salted     []saltedKey   `json:"salted,omitempty"`     // keys whose partitions follow from a rule
	TwoChoices *twoChoices   `json:"twoChoices,omitempty"` // a second partition for every key
}

// A saltedKey names its partitions by a rule. Unlike in a table, its key is always the text before the key encoding.
type saltedKey struct {
	partition.KeyText
	Salts  int    `json:"salts"`
	Place  string `json:"place"`  // hashed (the default): where key#0, key#1, … hash; placed: from the key's own partition on
	Choose string `json:"choose"` // random, turn or record; a table gives each salt the same share, as all of these do
}

// maxSalts is the most that such a plan could have.
const maxSalts = 1 << 16

// reservedKeys have the last partitions. All other keys are hashed over the rest.
type reservedKeys struct {
	Keys       []partition.KeyText `json:"keys"`
	Partitions int                 `json:"partitions"`
	Place      string              `json:"place"` // hashed, or turn: in the order of Keys
}

type twoChoices struct {
	Seed uint64 `json:"seed"` // of the second hash
}

// overflow is embedded under this name, because the errors of package json show it.
type overflow = Overflow

// anyVersion is the routing in a plan file of any release. Its fields hide those of the plan that have had other forms.
type anyVersion struct {
	*Plan
	Table []struct {
		salting.Route
		SaltedKeys []string `json:"saltedKeys"` // was never used for routing
	} `json:"table"`
	Overflow *struct {
		overflow
		Producers int `json:"producers"` // The rates were always those of all producers, whose load the offsets now show.
	} `json:"overflow"`
	Isolated   json.RawMessage `json:"isolated"`
	Salted     []saltedKey     `json:"salted"`
	TwoChoices *twoChoices     `json:"twoChoices"`

	// The first plans could explain themselves without listing any remedies.
	Input, Basis, Parameters, Need, Plans, Contract, Counts, Explain, Notes json.RawMessage
}

// migrate completes the plan, so that it sends each key to the same partitions as the file's release did. advised says
// that the file is from "keyspread plan".
func (f *anyVersion) migrate(advised bool) error {
	p, e := f.Plan, EarlierRouting{Salted: f.Salted, TwoChoices: f.TwoChoices}
	if f.Overflow != nil {
		p.Overflow = &f.Overflow.overflow
	}
	if bytes.HasPrefix(f.Isolated, []byte("{")) {
		if err := decodeStrictly(f.Isolated, &e.Isolated); err != nil {
			return fmt.Errorf("isolated: %w", err)
		}
	} else if f.Isolated != nil {
		if err := p.Isolated.UnmarshalJSON(f.Isolated); err != nil {
			return err
		}
	}
	// Keys were listed as text under avro:ID only while that meant a string. A hand-written table may just lack its keyHex.
	listsText := len(e.Salted) > 0 || e.Isolated != nil && len(e.Isolated.Keys) > 0 && e.Isolated.Keys[0].KeyHex == "" ||
		advised && len(f.Table) > 0 && f.Table[0].KeyHex == ""
	if id, avro := strings.CutPrefix(p.KeyEncoding, "avro:"); avro && listsText {
		p.KeyEncoding = "avro-string:" + id
	}
	r, err := p.hashing(0)
	if err != nil {
		return err
	}
	for i, entry := range f.Table {
		if entry.KeyHex == "" && entry.Key != nil && r.encoding != partition.Raw {
			if entry.KeyText, err = r.serialised(entry.KeyText); err != nil {
				return fmt.Errorf("table[%d]: %w", i, err)
			}
		}
		p.Table = append(p.Table, entry.Route)
	}
	onlySalted := e.Isolated == nil && e.TwoChoices == nil
	switch {
	case onlySalted && len(e.Salted) == 0:
		return nil
	case p.Earlier != nil:
		return errors.New("earlier cannot be combined with salted, twoChoices or isolated: keep one")
	case len(e.Salted) > 0 && p.Table != nil:
		return errors.New("salted and table cannot be combined: keep one")
	case onlySalted && p.dedicatedTenants() == nil:
		p.Table, err = e.saltTable(r, p.Partitions)
		return err
	case e.Isolated != nil && e.Isolated.Place == "":
		err = e.choosePlace(r, advised)
	}
	p.Earlier = &e
	return err
}

// serialised returns a key as [KeyOf] lists it. The first plans had the text before the key encoding.
func (r *routing) serialised(listed partition.KeyText) (partition.KeyText, error) {
	text, err := listed.Bytes()
	switch {
	case err != nil || text == nil || r.encoding == partition.Raw:
		return listed, err
	case listed.KeyHex == "":
		key, err := r.encoding.AppendKey([]byte{}, string(text))
		return KeyOf(key, r.encoding), err
	case !utf8.Valid(text) && listed.Key != nil && *listed.Key == *partition.TextOf(string(text)).Key:
		return listed, fmt.Errorf("keyHex %s may be the text or the serialised bytes: give the serialised bytes, and remove key",
			listed.KeyHex)
	}
	return listed, nil
}

// choosePlace settles what a missing isolated.place means. It was hashed while plans had that field, and turn afterwards.
// The planner has only ever chosen turn.
func (e *EarlierRouting) choosePlace(r *routing, advised bool) error {
	k := e.Isolated
	if e.Salted != nil || e.TwoChoices != nil { // These sections went with the field.
		k.Place = "hashed"
		return nil
	}
	agree := true
	for i, listed := range k.Keys {
		listed, _ = r.serialised(listed) // Check reports invalid keys and counts.
		if key, _ := listed.Bytes(); k.Partitions > 1 && k.Partitions < r.partitions {
			at, _ := r.client.Place(key, k.Partitions).Partition()
			agree = agree && at == i%k.Partitions
		}
	}
	if advised || agree {
		k.Place = "turn"
		return nil
	}
	return errors.New(`isolated: without place, releases differ on the partition of each key: add "place": "hashed" if ` +
		`the producers hash these keys, or "place": "turn" if they deal them out in the order of the file`)
}

// addTo makes r follow the sections.
func (e *EarlierRouting) addTo(r *routing, seed uint64) error {
	table, err := e.saltTable(r, r.partitions)
	if err != nil {
		return err
	}
	for i, route := range table {
		if err := r.addKey(route.KeyText); err != nil {
			return fmt.Errorf("salted[%d]: %w", i, err)
		}
	}
	if e.TwoChoices != nil {
		if err := e.addChoices(r, seed); err != nil {
			return err
		}
	} else {
		r.planned = func(keys *keytable.Table, partitions int) (routers.Router, error) {
			table, err := e.saltTable(r, partitions)
			if err != nil {
				return nil, err
			}
			return rotated(table, seed).Builder(r.stock)(keys, partitions)
		}
	}
	if e.Isolated != nil {
		if err := e.Isolated.addTo(r); err != nil {
			return fmt.Errorf("isolated: %w", err)
		}
	}
	return nil
}

// addChoices gives each salt two partitions as well, which no table can do. The salted keys must have the first indexes.
func (e *EarlierRouting) addChoices(r *routing, seed uint64) error {
	unkeyed := routers.DefaultUnkeyed(r.client)
	unkeyed.Seed = seed
	r.planned = salting.TwoChoices{Client: r.client, Unkeyed: unkeyed, Seed: e.TwoChoices.Seed}.Builder()
	for i, key := range e.Salted {
		if key.Place == "placed" {
			return fmt.Errorf("salted[%d]: place placed together with twoChoices belongs to an earlier router: "+
				"remove one of them, or plan again", i)
		}
		r.planned = salting.Salted{Hot: hotkeys.List(int32(i)), Salts: key.Salts, Encoding: r.encoding, Seed: seed}.Builder(r.planned)
	}
	return nil
}

// addTo treats the reserved partitions as a separate topic, whose slots follow those of the others.
func (k *reservedKeys) addTo(r *routing) error {
	switch {
	case len(k.Keys) == 0:
		return errors.New("the key list is empty")
	case k.Partitions < 1 || k.Partitions >= r.partitions:
		return fmt.Errorf("%d partitions: want 1 to %d", k.Partitions, r.partitions-1)
	case !slices.Contains([]string{"hashed", "turn", "round-robin"}, k.Place):
		return fmt.Errorf("place is %q: want hashed or turn", k.Place)
	}
	var hot []int32
	var turns salting.Table
	for i, listed := range k.Keys {
		key, err := r.serialised(listed)
		text, _ := key.Bytes() // If this fails, err is set.
		at, known := r.indexOf(text)
		if err == nil && (!known || slices.Contains(hot, at)) { // A salted key is known, and addKey refuses a repeated one.
			at = int32(r.keys.Len())
			err = r.addKey(key)
		}
		if err != nil {
			return fmt.Errorf("keys[%d]: %w", i, err)
		}
		hot = append(hot, at)
		turns = append(turns, salting.Route{KeyText: key, Partitions: []int{i % k.Partitions}})
	}
	apart := salting.SeparateTopic{Hot: hotkeys.List(hot...), Partitions: k.Partitions}
	if k.Place != "hashed" {
		apart.Within = turns.Builder(r.stock)
	}
	build := apart.Builder(r.planned)
	r.planned = func(keys *keytable.Table, partitions int) (routers.Router, error) {
		return build(keys, partitions-k.Partitions)
	}
	return nil
}

// saltTable sends each salted key to the partitions of its salts, in the same shares.
func (e *EarlierRouting) saltTable(r *routing, partitions int) (salting.Table, error) {
	var table salting.Table
	for i, key := range e.Salted {
		route, err := key.route(r, partitions)
		if err != nil {
			return nil, fmt.Errorf("salted[%d]: %w", i, err)
		}
		table = append(table, route)
	}
	return table, nil
}

func (k saltedKey) route(r *routing, partitions int) (route salting.Route, _ error) {
	text, err := k.Bytes()
	switch {
	case err != nil:
		return route, err
	case text == nil:
		return route, errors.New("the null key cannot be listed")
	case k.Salts < 1 || k.Salts > maxSalts:
		return route, fmt.Errorf("%d salts: want 1 to %d", k.Salts, maxSalts)
	case !slices.Contains([]string{"", "hashed", "placed"}, k.Place):
		return route, fmt.Errorf("place is %q: want hashed or placed", k.Place)
	case !slices.Contains([]string{"", "random", "turn", "round-robin", "record"}, k.Choose):
		return route, fmt.Errorf("choose is %q: want random, turn or record", k.Choose)
	}
	key, err := r.encoding.AppendKey([]byte{}, string(text))
	if err != nil {
		return route, err
	}
	route.KeyText = KeyOf(key, r.encoding)
	for salt := range k.Salts {
		hashed, step := key, salt
		if k.Place != "placed" && k.Salts > 1 { // A single salt leaves the key as it is.
			step = 0
			if hashed, err = r.encoding.AppendKey(nil, string(salting.Codec{}.Append(nil, text, salt))); err != nil {
				return route, err
			}
		}
		at, placed := r.client.Place(hashed, partitions).Partition()
		if !placed {
			return route, fmt.Errorf("client %s does not hash key %q: %s", r.client.Name, text, r.client.UnplacedReason(hashed))
		}
		route.Partitions = append(route.Partitions, (at+step)%partitions)
	}
	return route, nil
}
