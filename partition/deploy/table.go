package deploy

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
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

func (r *routing) addTable(routes []Route, seed uint64) error {
	table := make(salting.Table, len(routes))
	for i, route := range routes {
		if err := cmp.Or(r.addKey(route.KeyText), route.check(r.partitions)); err != nil {
			return fmt.Errorf("table[%d]: %w", i, err)
		}
		// Every real producer is producer 0 of its own router, so the seed selects where it starts. Java has no unsigned
		// numbers, so the sign bit is left out.
		start := (seed & math.MaxInt64) % uint64(len(route.Partitions))
		table[int32(i)] = slices.Concat(route.Partitions[start:], route.Partitions[:start])
	}
	r.planned = table.Builder(r.stock)
	return nil
}

// text returns the route's key before key encoding, or false if it has no exact form in UTF-8.
func (r Route) text(encoding partition.KeyEncoding) (string, bool) {
	serialised, _ := r.Bytes() // validated by addKey
	text := encoding.Text(serialised)
	return text, utf8.ValidString(text)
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
	compiled, err := p.compile(0)
	if err != nil {
		return
	}
	for i, r := range p.Table {
		p.Table[i].SaltedKeys = r.findSaltedKeys(compiled.client, compiled.encoding, p.Partitions)
	}
}

func (r Route) findSaltedKeys(client *partition.Client, encoding partition.KeyEncoding, n int) []string {
	var codec salting.Codec
	name, exact := r.text(encoding)
	key := []byte(name)
	encoded, err := encoding.AppendKey(nil, string(codec.Append(nil, key, 0)))
	if err != nil || !exact {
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
// It writes nothing and fails if the plan is invalid, uses overflow, or has a key that is not UTF-8.
func (p *Plan) WriteTable(w io.Writer) error {
	compiled, err := p.compile(0)
	if err != nil {
		return err
	}
	if p.Overflow != nil {
		return errors.New("plan: overflow has no routing table: use the JSON form of the plan")
	}
	rows := [][]string{{"key", "partition", "salted_key"}}
	for i, r := range p.Table {
		key, exact := r.text(compiled.encoding)
		if !exact {
			return fmt.Errorf("plan: table[%d]: key %q is not UTF-8: use the JSON form of the plan and read keyHex", i, key)
		}
		salted := make([]string, len(r.Partitions))
		copy(salted, r.SaltedKeys)
		for j, at := range r.Partitions {
			rows = append(rows, []string{key, strconv.Itoa(at), salted[j]})
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}
