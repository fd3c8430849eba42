package dedupsim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A keyBuilder builds dedup keys from message fields. It accepts unsafe fields, such as
// delivery_id, so that their consequences can be simulated.
type keyMaker struct {
	fields dedup.Fields
	buffer []byte
}

func newKeyMaker(p *SimulateParameters) (keyMaker, error) {
	fields, err := dedup.ParseFieldsForced(p.Key)
	if err != nil {
		return keyMaker{}, err
	}
	if len(p.Trace) > 0 {
		return keyMaker{fields: fields}, nil
	}
	for _, name := range fields.Names() {
		if !slices.Contains(MessageFields(), name) {
			return keyMaker{}, fmt.Errorf("key %s: unknown field %s: use %s", p.Key, name, strings.Join(MessageFields(), ", "))
		}
	}
	return keyMaker{fields: fields}, nil
}

// key returns the key of a delivery, valid until the next call.
func (k *keyMaker) key(m messages, d *delivery) (dedup.Key, error) {
	var err error
	k.buffer, err = k.fields.AppendKey(k.buffer[:0], func(name string) (string, bool) { return m.field(d, name) })
	if err != nil && d.row >= 0 {
		err = fmt.Errorf("trace, delivery %d: %w", d.row+1, err)
	}
	return k.buffer, err
}

// unique reports whether different generated effects always have different keys.
func (k *keyMaker) ofOneEffect() bool {
	names := k.fields.Names()
	return slices.Contains(names, "payment_id") || slices.Contains(names, "delivery_id")
}
