# After an outage the keys that have a record in the queue go on, wait behind it, or go on
# and drop what comes too late.
name: key-order
question: What becomes of the order of keys, and what does it cost to keep it?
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
