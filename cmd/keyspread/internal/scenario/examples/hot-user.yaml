# For 15 s, user-8831 of tenant-1 adds 25% to the traffic. Every tenant has users on its
# partition, so all 99 others see a p99 latency of many seconds. Dedicated consumers
# confine the delay to tenant-1. Salting removes the delay but reorders the hot user's
# records.
name: hot-user
question: One tenant has a hot user. Does it delay that tenant or everyone?
seed: 42
workload:
  duration: 40s
  rate: 6000/s
  users: {count: 20000}
  tenants: {count: 100}
  hot: [{key: user-8831, rate: 1500/s, from: 10s, to: 25s}]
topic: {partitions: [12], client: java}
consumers: {count: 12, service: {rate: 900/s}}
strategies:
  - key-hash
  - dedicated: {tenants: [tenant-1], partitions: 3}
  - dedicated: {tenants: [tenant-1], partitions: 3, salted: {above: 500/s, salts: 3, chosen: true}}
assert:
  - "key-hash: delayedTenants >= 99"
  - "dedicated: delayedTenants <= 0"
  - "dedicated(tenants=1 listed, partitions=3): latencyP99Seconds >= 1s"
  - "dedicated(tenants=1 listed, partitions=3, salted={above=500/s, salts=3, chosen=true}): latencyP99Seconds <= 100ms"
