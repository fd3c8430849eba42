# The topic has enough total capacity, but the largest tenant overloads a shard of 3
# partitions. This delays about a third of the other tenants, or nearly all with larger
# shards. Shuffle sharding contains only tenants that fit their shard. Key hashing,
# per-tenant partitions and fair queuing all work here.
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
strategies:
  - key-hash
  - shuffle-shard
  - shuffle-shard: {partitions: 8}
  - shuffle-shard: {fair: true}
  - per-tenant: {pools: [{top: 1, partitions: 8}]}
assert:
  - "key-hash: victims <= 0"
  - "shuffle-shard(partitions=3): victims >= 20"
  - "shuffle-shard(partitions=8): victims >= 90"
  - "shuffle-shard(partitions=3, fair=true): victims <= 0"
  - "per-tenant: victims <= 0"
