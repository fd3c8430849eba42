# Compares three ways to handle a key that has a dead letter: continue, hold its later messages,
# or continue and drop the stale replay.
name: key-order
question: How does a replay affect per-key order, and what does keeping it cost?
ticks: 160
messages: {perTick: 20, keys: 40}
topic: {partitions: 6, capacity: 8}
failures: [{from: 100, to: 109, service: payments, class: dependency-down}]
alerts: {depth: 250}
redrives:
  - {name: skip ahead, at: 120}
  - {name: "skip ahead, newest first", at: 120, direction: lifo}
  - {name: hold the key, at: 120, keys: hold}
  - {name: sequence guard, at: 120, keys: sequence-guard}
