# A service is gone for six ticks. Retries outlast that: in the partition, where all behind
# them waits, or in a retry topic, where others pass them.
name: retries
question: Retries that block, or a retry topic?
ticks: 200
messages: {perTick: 20, keys: 40}
topic: {partitions: 6, capacity: 8}
failures: [{from: 100, to: 105, service: payments, class: dependency-down}]
alerts: {depth: 50}
redrives:
  - {name: no retries, at: 120}
  - {name: retries that block, at: 120, retries: {attempts: 3, every: 5, blocking: true}}
  - {name: a retry topic, at: 120, retries: {attempts: 3, every: 5}}
