# The topic has enough total capacity, but the largest tenant overloads a shard of 3
# partitions. This delays about a third of the other tenants, or nearly all with larger
# shards. Shuffle sharding contains only tenants that fit their shard. A fair queue
# only postpones the delay. Key hashing and per-tenant partitions both work here.
name: huge-tenant
question: Does shuffle sharding contain a tenant that is larger than its shard?
seed: 42
workload:
  duration: 30s
  rate: 9000/s
  users: {count: 20000}
  tenants: {count: 100, distribution: "hotset:1%,33%"}
topic: {partitions: [24], client: java}
consumers: {count: 24, service: {rate: 500/s}}
noisyTenants: [tenant-0]
strategies:
  - key-hash
  - shuffle-shard
  - shuffle-shard: {partitions: 8}
  - shuffle-shard: {fair: true}
  - per-tenant: {pools: [{top: 1, partitions: 8}]}
assert:
  - "key-hash: delayedTenants <= 0"
  - "shuffle-shard(partitions=3): delayedTenants >= 20"
  - "shuffle-shard(partitions=8): delayedTenants >= 90"
  - "shuffle-shard(partitions=3, fair=true): delayedTenants >= 20"
  - "per-tenant: delayedTenants <= 0"
