package main

import "testing"

const frozenSetups = frozenDir + "05951637/"

func TestFrozenSetup(t *testing.T) {
	expectFrozen(t, frozenJSON(t, exitOK, "simulate", frozenSetups+"setup.json"),
		`[.scenario.workload.rate, .scenario.consumers.assignor, (.results[] | .sweep[0].value, .partitions, .consumers, .threads)]`,
		`["600/s", "round-robin", "2%", 6, 3, 2, "4%", 6, 3, 2]`)
}

// The plan was given its rate in records, and has it in bytes.
func TestFrozenPlanWithASetup(t *testing.T) {
	const plan = frozenSetups + "plan.json"
	expectFrozen(t, frozenJSON(t, exitOK, "plan", plan), "[.topic, .parameters.rate, .statedGroup.consumers]", `["orders", 1000000, 2]`)
	expectFrozen(t, frozenJSON(t, exitCheckFailed, "check", plan, "--record-size", "5kB"), ".verdicts[0].rules[0].rate", "5000000")
}

func TestFrozenScenarioWithATarget(t *testing.T) {
	expectFrozen(t, frozenJSON(t, exitOK, "plan", frozenSetups+"scenario.yaml"), ".parameters.utilisation", "0.6")
}
