package dedupsim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A keyBuilder builds dedup keys from message fields. It accepts unsafe fields, such as
// delivery_id, so that their consequences can be simulated.
type keyBuilder struct {
	fields dedup.Fields
	buffer []byte
}

func newKeyBuilder(p *SimulateParameters) (keyBuilder, error) {
	fields, err := dedup.ParseFieldsForced(p.Key)
	if err != nil {
		return keyBuilder{}, err
	}
	if len(p.Trace) > 0 {
		return keyBuilder{fields: fields}, nil
	}
	for _, name := range fields.Names() {
		if !slices.Contains(MessageFields(), name) {
			return keyBuilder{}, fmt.Errorf("key %s: unknown field %s: use %s", p.Key, name, strings.Join(MessageFields(), ", "))
		}
	}
	return keyBuilder{fields: fields}, nil
}

// key returns the key of a delivery, valid until the next call.
func (k *keyBuilder) key(m messages, d *delivery) (dedup.Key, error) {
	var err error
	k.buffer, err = k.fields.AppendKey(k.buffer[:0], func(name string) (string, bool) { return m.field(d, name) })
	if err != nil && d.row >= 0 {
		err = fmt.Errorf("trace, delivery %d: %w", d.row+1, err)
	}
	return k.buffer, err
}

// unique reports whether different generated effects always have different keys.
func (k *keyBuilder) unique() bool {
	names := k.fields.Names()
	return slices.Contains(names, "payment_id") || slices.Contains(names, "delivery_id")
}
