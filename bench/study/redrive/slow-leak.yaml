# Every tick a few messages fail for a reason that passes, and as many are replayed, the
# newest first. Five old ones stay, and the depth never tells.
name: slow-leak
question: The queue is never deep. Is it healthy?
ticks: 101
messages: {perTick: 10, keys: 40}
failures:
  - {from: 0, to: 0, perTick: 5, service: search}
  - {from: 1, to: 100, passing: true, service: search}
alerts: {depth: 20, age: 50, baseline: 10, arrivals: 2}
redrives:
  - {name: newest first, at: 1, every: 1, rate: 10, direction: lifo}
  - {name: oldest first, at: 1, every: 1, rate: 10}
