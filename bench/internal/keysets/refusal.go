package keysets

import "github.com/keyspread/keyspread/partition"

// IgnoreRefusal recovers from the [partition.Fault] of a custom partitioner that accepts only the original names of the
// generated keys. That is not the partitioner's fault, because no producer sends the renamed keys. Any other panic continues.
// IgnoreRefusal must be deferred directly.
func IgnoreRefusal() {
	switch value := recover().(type) {
	case nil, *partition.Fault:
	default:
		panic(value)
	}
}
