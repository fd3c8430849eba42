# Transient failures arrive as fast as they are replayed. Replaying the newest first leaves
# five old records in the queue, which a depth alert misses.
name: slow-leak
question: Is a dead-letter queue healthy if its depth stays low?
ticks: 101
messages: {perTick: 10, keys: 40}
failures:
  - {from: 0, to: 0, perTick: 5, service: search}
  - {from: 1, to: 100, passing: true, service: search}
alerts: {depth: 20, age: 50, baseline: 10, arrivals: 2}
redrives:
  - {name: newest first, at: 1, every: 1, rate: 10, direction: lifo}
  - {name: oldest first, at: 1, every: 1, rate: 10}
