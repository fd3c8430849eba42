# A hundred tenants share a topic, and one of them sends two thirds of the records:
# more than is left for it. Since its users are on every partition, so is the queue
# behind it, and all 99 others wait for seconds. Each remedy makes it wait for itself
# alone: a quota at its producers, consumers that take turns between tenants, or
# partitions of its own, which are idle when it is.
name: noisy-neighbour
question: One tenant sends more than the consumers can do. Who waits, and what does each remedy cost?
randomSeed: 42
workload:
  duration: 30s
  rate: 11000/s
  users: {count: 20000}
  tenants: {count: 100, distribution: "hotset:1%,64%"}
topic: {partitions: [12], client: java}
consumers: {members: 12, service: {rate: 850/s}}
victims: {above: 10}
strategies:
  - key-hash
  - shared: {quota: {rate: 4500/s, burst: 10ms}}
  - shared: {fair: true}
  - dedicated: {top: 1, partitions: 6}
assert:
  - "key-hash: victims >= 99"
  - "shared: victims <= 0"
  - "dedicated: victims <= 0"
  - "shared(quota={rate=4500/s, burst=10ms}): quotaHeld >= 50000"
  - "dedicated: tenantP99MaxSeconds <= 100ms"
