// Package testmode tells a test of this project how it is being run: at which size, and with which seed.
//
// A test says for itself how slow it is, so that the Makefile needs no list of test names. There are three sizes:
//
//	go test ./...                      quick: a small case of each rule, with only Go and no server
//	KEYSPREAD_LONG=1 go test ./...     long: also the sweeps, Redis and Postgres
//	KEYSPREAD_NIGHTLY=1 go test ./...  nightly: also what repeats a test at a larger size
//
// The build tags kafka and spark ask for servers too, so they imply the long size. The flag -short selects the quick size
// in any case.
//
// Randomised tests have the seed 1, so that go test is repeatable. A property test calls [Check], and any other test
// calls [Seed]. The environment variable RAPID_SEED overrides the seed for both, and the value 0 selects a random one.
//
// Importing this package applies these rules to the whole test binary, including pgregory.net/rapid and the kits
// storetest and servertest. So only our own test files import it. The package is not internal only because the tests
// in every top-level folder need it.
package testmode
