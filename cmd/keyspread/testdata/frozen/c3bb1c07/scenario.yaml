name: between
workload:
  duration: 2s
  rate: 200/s
  arrivals: {bursts: {onShare: 0.5, period: 1s, exponential: false}}
  users: {count: 200}
  tenants: {count: 10}
topic: {partitions: [6], producer: {batch: 8KiB, linger: 2ms}}
consumers: {service: {rate: 500/s}}
strategies:
  - parallel-consumer: {concurrency: 4, buffer: 500}
  - share-group: {members: 8}
  - load-aware: {table: [{key: user-0, partitions: [0, 2]}]}
  - shared: {salted: {above: 30/s, detect: online, cool: 80%, salts: 4}}
  - isolated: {top: 2, topic: hot, partitions: 2, members: 2, place: turn}
  - tiered: {tiers: [{top: 1, partitions: 2, topic: gold, members: 1}]}
assert: ["parallel-consumer: imbalance <= 6"]
