// Package apitest tests what the packages bench, placement and plan promise together, such as the same errors for the same
// bad arguments. It has only tests.
//
// These tests import the planner. Among the tests of package bench, they would make go test compile the planner once more,
// which takes longer than all of those tests.
package apitest
