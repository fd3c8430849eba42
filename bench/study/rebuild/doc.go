// Package rebuild compares rebuilding a read model from an event log and from a changefeed (change
// data capture).
//
//	scenario, err := rebuild.Read(file, "ledger.yaml", nil)
//	result, err := rebuild.Simulate(ctx, scenario, time.Now)
//	advice, err := rebuild.Advise(scenario)
//
// [Simulate] computes the rebuild time, which the hottest partition determines. It also replays a
// sample of the history in several ways and compares the resulting read models. [Advise]
// recommends one of the two architectures.
//
// The read model's database is not simulated. Its write rate is a scenario parameter.
package rebuild
