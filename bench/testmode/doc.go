// Package testmode tells a test of this module how it is being run: with which seed, and at which size.
//
// Randomised tests have a fixed seed, so that plain "go test" is repeatable. Importing this package makes 1 the default
// seed of pgregory.net/rapid, and tests that do not use rapid call [Seed]. The environment variable RAPID_SEED overrides
// the seed for both, and the value 0 selects a random one.
//
// A test says for itself how slow it is, so that the Makefile needs no list of test names. There are three sizes.
// "make test" runs the quick tests, with the flag -short. "make test-long" also runs what [testing.Short] skips or makes
// smaller. "make test-nightly" sets KEYSPREAD_NIGHTLY=1, which adds the tests of scale.
package testmode
