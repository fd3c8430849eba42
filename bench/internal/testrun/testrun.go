// Package testrun holds the size and the seed that the test kits storetest and servertest use.
//
// The values here are those for a caller's tests, and follow the conventions of go test. Our own tests import package
// testmode, which replaces both. The kits cannot import testmode themselves, because they would then make the caller's
// tests smaller, and fix their seed.
package testrun

import "testing"

// Quick reports whether a kit should use small inputs, and start no server.
var Quick = testing.Short

// Seed returns the seed for a kit's own random choices.
var Seed = func(testing.TB) uint64 { return 1 }
