name: removed
randomSeed: 42
workload:
  duration: 4s
  rate: 200/s
  arrivals: {bursts: {exponential: true}}
  users: {count: 200}
  tenants: {count: 10}
  key: session
  sessions: {duration: 1s}
  sizes: {lognormal: {median: 200B, sigma: 0.5, max: 10kB}}
topic: {partitions: [6], producer: {sticky: batch, batch: 16KiB, linger: 5ms}}
consumers:
  service: {rate: 500/s}
  resequencer: {records: 100, wait: 1s}
victims: {above: 10}
changes: [{at: 2s, assignor: range}]
strategies:
  - sticky: {until: bytes, batch: 8KiB, linger: 1ms}
  - salted: {above: 30/s, detect: online, cool: 0.5, place: placed}
  - isolated: {top: 2, partitions: 2, place: turn}
  - w-choices: {above: 5 %, window: 1s}
  - lag-choices: {every: 1s, delay: 1s, addOwn: true}
  - least-loaded: {count: all}
  - shared: {quota: {rate: 80/s, over: throttle, window: {samples: 5, sample: 1s}}}
  - shared: {fair: true, weights: [{tenants: [tenant-1], weight: 2}]}
  - tiered: {tiers: [{top: 1, partitions: 2, topic: gold, members: 1}]}
assert: ["sticky: victims <= 10"]
