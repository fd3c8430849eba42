package keysets

import "github.com/keyspread/keyspread/partition"

// IgnoreRefusal ends the panic of a function that accepts only the names that the description has. That is no fault,
// because no producer sends the other names. Any other panic goes on. IgnoreRefusal must be deferred directly.
func IgnoreRefusal() {
	switch value := recover().(type) {
	case nil, *partition.Fault:
	default:
		panic(value)
	}
}
