// Package dedupsim answers what a dedup store will do before there is one: how large
// it gets ([Size]), what gets through it and what it loses ([Simulate]), how a check
// and a set in two steps race ([Race]), what a crash does at each step
// ([CrashMatrix]), and the whole pattern as a story on a few ticks ([Demo]).
//
//	size, err := model.Size(model.SizeParameters{Rate: 500, TTL: model.Span(24 * time.Hour), EntryBytes: 150})
//	fmt.Println(size.Keys, size.Bytes) // 43200000 6480000000
//
// Simulations, races and crashes run the real stores of package dedup on a logical
// clock; no claim is modelled twice. What the pattern must not be (check then set, a
// filter that is believed, no durable tier) is written as a protocol of its own.
// Every result says basis "modelled"; constants that were measured say where.
//
// Left out: networks between consumers and stores, whose time is a parameter; stores
// that hang, since one that is down answers with an error at once; and clocks that
// differ, for which a TTL needs its margin.
package dedupsim
