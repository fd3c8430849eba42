# Retries outlast an outage of six ticks. Blocking retries stall the partition,
# and a retry topic reorders messages.
name: retries
question: Should retries block the partition or use a retry topic?
ticks: 200
messages: {perTick: 20, keys: 40}
topic: {partitions: 6, capacity: 8}
failures: [{from: 100, to: 105, service: payments, class: dependency-down}]
alerts: {depth: 50}
redrives:
  - {name: no retries, at: 120}
  - {name: retries that block, at: 120, retries: {attempts: 3, every: 5, blocking: true}}
  - {name: a retry topic, at: 120, retries: {attempts: 3, every: 5}}
