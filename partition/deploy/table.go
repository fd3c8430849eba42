package deploy

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// A Route is an entry of a routing table. A key with one partition keeps its order. A key with several
// uses them in turn. See [salting.Table].
type Route struct {
	partition.KeyText
	Partitions []int `json:"partitions"`
	// SaltedKeys is for producers that cannot set a partition. The plan's client hashes SaltedKeys[i] to
	// Partitions[i], but only at the plan's partition count. [Plan.Partitioner] does not use it.
	SaltedKeys []string `json:"saltedKeys,omitempty"`
}

// routeStream is the stream number for [partition.Draw].
const routeStream = 119

// table adds the plan's routing table to build.
func (p *Plan) table(keys *namedKeys, seed uint64, build partition.Builder) (partition.Builder, error) {
	if len(p.Table) == 0 {
		return build, nil
	}
	if len(p.Salted) > 0 || p.Isolated != nil || p.TwoChoices != nil || len(p.Tenants) > 0 {
		return nil, errors.New("plan: table cannot be combined with salted, isolated, twoChoices or tenants: remove one")
	}
	table := make(salting.Table, len(p.Table))
	for i, r := range p.Table {
		k, err := keys.add(r.KeyText)
		if err = cmp.Or(err, r.check(p.Partitions)); err != nil {
			return nil, fmt.Errorf("plan: table[%d]: %w", i, err)
		}
		if table[k] != nil {
			return nil, fmt.Errorf("plan: table[%d]: key %q is listed twice", i, keys.table.Key(int(k)))
		}
		// Every real producer is producer 0 of its own router, so the seed selects where it starts.
		start := partition.Draw(seed, routeStream, 0, i) % uint64(len(r.Partitions))
		table[k] = slices.Concat(r.Partitions[start:], r.Partitions[:start])
	}
	return table.Builder(build), nil
}

func (r Route) check(partitions int) error {
	if len(r.Partitions) == 0 {
		return errors.New("the partition list is empty")
	}
	for _, p := range r.Partitions {
		if p < 0 || p >= partitions {
			return fmt.Errorf("partition %d is out of range: want 0 to %d", p, partitions-1)
		}
	}
	if n := len(r.SaltedKeys); n > 0 && n != len(r.Partitions) {
		return fmt.Errorf("saltedKeys has length %d: want %d, one per partition", n, len(r.Partitions))
	}
	return nil
}

// AddSaltedKeys sets the SaltedKeys of every route. They have the form key#N of [salting.Codec], before key
// encoding. A pinned key that already hashes to its partition gets no salt.
//
// A route gets no salted keys if its key is not UTF-8, or if the key encoding allows no suffix, as with int64
// and uuid. An invalid plan is left unchanged.
func (p *Plan) AddSaltedKeys() {
	if p.Check() != nil {
		return
	}
	client, _ := partition.Lookup(p.Client)
	encoding, _ := partition.ParseKeyEncoding(cmp.Or(p.KeyEncoding, "raw"))
	for i, r := range p.Table {
		p.Table[i].SaltedKeys = r.findSaltedKeys(client.ForEncoding(encoding), encoding, p.Partitions)
	}
}

func (r Route) findSaltedKeys(client *partition.Client, encoding partition.KeyEncoding, n int) []string {
	var codec salting.Codec
	key, _ := r.Bytes()
	encoded, err := encoding.AppendKey(nil, string(codec.Append(nil, key, 0)))
	if err != nil || !utf8.Valid(key) {
		return nil
	}
	place := func(text []byte) int {
		encoded, _ = encoding.AppendKey(encoded[:0], string(text))
		return int(client.Place(encoded, n))
	}
	text := codec.AppendPlain(nil, key)
	if len(r.Partitions) == 1 && place(text) == r.Partitions[0] {
		return []string{string(text)}
	}
	missing := make(map[int][]int) // positions in r.Partitions, by partition
	for i, p := range r.Partitions {
		missing[p] = append(missing[p], i)
	}
	salted := make([]string, len(r.Partitions))
	for salt := range 1000 * n { // A uniform hash needs n tries on average. Weak hashes need more.
		text = codec.Append(text[:0], key, salt)
		p := place(text)
		for _, i := range missing[p] {
			salted[i] = string(text)
			delete(missing, p)
		}
		if len(missing) == 0 {
			return salted
		}
	}
	return nil
}

// WriteTable writes the routing table as CSV with the header key,partition,salted_key and one row per key
// and partition. Keys are exact, before key encoding. The last column is empty for a route without SaltedKeys.
// It writes nothing and fails if the plan is invalid, uses overflow or two choices, or has a key that is not UTF-8.
func (p *Plan) WriteTable(w io.Writer) error {
	if err := p.Check(); err != nil {
		return err
	}
	if p.countsLoad() {
		return errors.New("plan: overflow and two choices have no routing table: use the JSON form of the plan")
	}
	rows := [][]string{{"key", "partition", "salted_key"}}
	for i, r := range p.Table {
		key, _ := r.Bytes()
		if !utf8.Valid(key) {
			return fmt.Errorf("plan: table[%d]: key %q is not UTF-8: use the JSON form of the plan and read keyHex", i, key)
		}
		salted := make([]string, len(r.Partitions))
		copy(salted, r.SaltedKeys)
		for j, at := range r.Partitions {
			rows = append(rows, []string{string(key), strconv.Itoa(at), salted[j]})
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}
