package contract

import (
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// proposed returns where keys are as they are checked.
func (k *checker) proposed() partition.Side {
	return partition.Side{Mapping: partition.Mapping{Client: k.client, Encoding: k.KeyEncoding}, Partitions: k.checked.Partitions}
}

// sideOf returns where keys are in another topic or revision. If one of the two files
// does not speak of clients only counts are compared.
func (k *checker) sideOf(other *Contract) partition.Side {
	side := other.side()
	if k.encodingDetected && !other.statesEncoding() {
		side.Encoding = k.KeyEncoding
	}
	if other.ClientAssumed || k.ClientAssumed {
		side.Mapping = k.proposed().Mapping
	}
	return side
}

// churner compares where the keys of the sample are with where another mapping puts
// them. It is nil if some of them have no form in one of the key encodings.
func (k *checker) churner(from partition.Side, to partition.Mapping) *placement.Churner {
	keys := k.keys
	switch {
	case keys.Hidden() != nil: // they are replayed as they are
	case from.Encoding == k.KeyEncoding && to.Encoding == k.KeyEncoding:
		// The keys are bytes already.
		from.Mapping, to = forEncodedKeys(from.Mapping), forEncodedKeys(to)
	default:
		if keys = k.texts(); keys == nil {
			return nil
		}
	}
	churner, err := placement.NewChurner(keys, from, to)
	if err != nil {
		return nil
	}
	return churner
}

// forEncodedKeys returns a mapping as it sees keys that are encoded already.
func forEncodedKeys(m partition.Mapping) partition.Mapping {
	return partition.Mapping{Client: m.Client.ForEncoding(m.Encoding), Encoding: partition.Raw}
}

// texts returns the keys of the sample as they were before they were encoded.
func (k *checker) texts() *partition.KeyTable {
	table := new(partition.KeyTable)
	for i := range k.keys.Len() {
		key := k.keys.Key(i)
		if key != nil {
			key = []byte(k.KeyEncoding.Text(key))
		}
		if _, err := table.Add(key, k.keys.Records(i), 0, 0); err != nil {
			return nil
		}
	}
	return table
}

// movedShare returns the share of keys that are on another partition on the other
// side, of the sample or else what is expected of uniform hashes, nil if neither is
// known, and how a sentence says it with another share.
func (k *checker) movedShare(from, to partition.Side) (moved *float64, format func(float64) string) {
	if churner := k.churner(from, to.Mapping); churner != nil {
		if moved = churner.Churn(to.Partitions).KeysMovedShare; moved != nil {
			return moved, sampleShareText
		}
	}
	moved, _ = expected(partition.Change{From: from, To: to})
	return moved, expectedShareText
}

// sampleShareText says a share of the sample's keys, ofExpected one of keys that nobody has
// seen.
func sampleShareText(share float64) string { return units.FormatPercent(share) + " of the keys" }
func expectedShareText(share float64) string {
	return "about " + units.FormatPercent(share) + " of keys"
}
