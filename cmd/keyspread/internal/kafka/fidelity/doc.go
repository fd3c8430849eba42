// Package fidelity compares the simulator with Java clients on Apache Kafka. It has only tests.
//
// Each scenario in testdata is a case. The command make fidelity measures the cases with testdata/Runner.java and
// records the figures in testdata/measured.json. TestAccuracy needs only Go. It compares the simulation with the
// recorded figures, and with -update it writes the accuracy table to README.md.
//
// To add a case, write a scenario with one strategy and one partition count, and run
//
//	make fidelity CASES='^name$'
//
// The event log and the client log of each run stay in out/fidelity.
package fidelity
