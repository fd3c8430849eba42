// Package fidelity compares the simulator and the planner with Java clients on Apache Kafka. It has only tests.
//
// Each scenario in testdata is a case. The command make fidelity measures the cases with testdata/Runner.java and
// records the figures in testdata/measured.json. TestAccuracy needs only Go. It compares the simulation with the
// recorded figures, and with -update it writes the accuracy table to bench/results/simulator.md.
//
// To add a case, write a scenario with one strategy and one partition count, and run
//
//	make fidelity CASES='^name$'
//
// TestKafkaLoop overloads real groups, runs the plan command on their topics, and follows the printed steps with
// testdata/Clients.java. To compare the promises of those plans with measurements, run
//
//	make fidelity CASES='^plan-'
//
// TestKafkaRecovery switches an overloaded topic to salts without a pause, and compares the overtaken records and the
// recovery with the plan's figures. That page quotes its log, so update the text in accuracy_test.go if those change.
//
// TestKafkaLag causes fourteen kinds of lag, and checks what the commands lag and plan say about them. TestLag needs
// only Go, because it replays their histories from testdata/recorded. After changing a situation, or what a history
// holds, run
//
//	make record-lag CASES='^name$'
//
// The event log and the client log of each scenario stay in out/fidelity.
package fidelity
