package formats

import (
	"fmt"
	"math"
	"slices"
)

// This file keeps the key of each row, so that a caller can compare several keys row by row.

// A KeyedRow is a row of an input with its key, or one part of a row that {random%N} has divided.
type KeyedRow struct {
	Time    int64 // as in the trace; 0 if the row is not in the trace
	Records int64 // above 0

	// Number counts the rows of the input from 0, including those that are left out, so it is the same under every key.
	// Key is an index into Input.Traffic.Keys.
	Number, Key int32
}

// keyedRows collects the rows for Options.OnRows.
type keyedRows struct {
	list    []KeyedRow
	needed  int64 // the memory limit that all rows so far need, in bytes
	sampled bool  // the keys have exceeded the limit
}

// rowNumber returns the number of the row that is being added.
func (in *collector) rowNumber() int64 { return in.rows + in.sums + int64(in.skipped) }

func (in *collector) keepRow(key int, at, records int64) {
	k := &in.keyed
	// The rows fit as long as a trace does. Counting goes on after that, so that the error names a sufficient limit.
	k.needed += rowBytes * memoryShares
	switch {
	case in.rowNumber() > math.MaxInt32:
		in.fatal = fmt.Errorf("%s has too many rows to compare keys; use less data", in.log.name)
	case in.given.Memory != nil && k.needed > in.given.Memory.bytes:
		k.list = nil
	default:
		k.list = append(k.list, KeyedRow{Time: at, Records: records, Number: int32(in.rowNumber()), Key: int32(key)})
	}
}

// renumber gives each row the new index of its key, and removes the rows for which that is -1.
func (k *keyedRows) renumber(index func(int) int) {
	for i, r := range k.list {
		k.list[i].Key = int32(index(int(r.Key)))
	}
	k.list = slices.DeleteFunc(k.list, func(r KeyedRow) bool { return r.Key < 0 })
}

// reportRows calls Options.OnRows.
func (in *collector) reportRows(input *Input) error {
	k := &in.keyed
	if keys := input.Traffic.Keys; k.sampled { // The kept keys have filled from half to all of their share.
		k.needed = max(k.needed, in.given.Memory.bytes*int64(keys.Sampling().Keys/max(1, keys.Len())+2))
	}
	if err := in.given.Memory.Fits(k.needed); err != nil {
		return fmt.Errorf("%s: %w", in.log.name, err)
	}
	if input.Traffic.Trace == nil {
		for i := range k.list {
			k.list[i].Time = 0
		}
	}
	return in.given.OnRows(input, k.list)
}
