# user-8831 of tenant-1 sends a quarter of all records for a while. Its partition has
# users of every tenant, and all 99 others have a p99 of many seconds. With partitions
# of its own tenant-1 keeps that to itself; with the hot key split over them nobody
# waits, and that user's records lose their order.
name: hot-user
question: One user of one tenant is hot. Who pays for it, the tenant or everybody?
randomSeed: 42
workload:
  duration: 40s
  rate: 6000/s
  users: {count: 20000}
  tenants: {count: 100}
  hot: [{key: user-8831, rate: 1500/s, from: 10s, to: 25s}]
topic: {partitions: [12], client: java}
consumers: {members: 12, service: {rate: 900/s}}
victims: {above: 10}
strategies:
  - key-hash
  - dedicated: {tenants: [tenant-1], partitions: 3}
  - dedicated: {tenants: [tenant-1], partitions: 3, salted: {above: 500/s, salts: 3, place: placed}}
assert:
  - "key-hash: victims >= 99"
  - "dedicated: victims <= 0"
  - "dedicated(tenants=1 listed, partitions=3): latencyP99Seconds >= 1s"
  - "dedicated(tenants=1 listed, partitions=3, salted={above=500/s, salts=3, place=placed}): latencyP99Seconds <= 100ms"
