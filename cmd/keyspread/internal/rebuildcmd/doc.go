// Package rebuild answers whether read models should be built from an event log (event sourcing) or
// from the row changes of a database (change data capture, CDC), and how long a rebuild takes.
//
//	scenario, err := rebuild.Read(file, "ledger.yaml", nil)
//	result, err := rebuild.Estimate(scenario)
//
// Everything is arithmetic on expected values. Nothing is replayed or timed, and there is no seed.
// The read model's database is assumed to keep up with all workers.
package rebuildcmd
