# The topic as a whole has room for everybody. A shard of 3 of the 24 partitions has
# none for the largest tenant, and whoever shares one of these waits for it: with
# shards of 3 about one tenant in three, with larger ones nearly all. Shuffle sharding
# contains tenants that are smaller than their shard. This one is better left on all
# partitions, or given a third of them; else consumers must take turns between tenants.
name: huge-tenant
question: Does shuffle sharding contain a tenant that is larger than its shard?
randomSeed: 42
workload:
  duration: 30s
  rate: 9000/s
  users: {count: 20000}
  tenants: {count: 100, distribution: "hotset:1%,33%"}
topic: {partitions: [24], client: java}
consumers: {members: 24, service: {rate: 500/s}}
victims: {above: 10}
strategies:
  - key-hash
  - shuffle-shard
  - shuffle-shard: {partitions: 8}
  - shuffle-shard: {fair: true}
  - dedicated: {top: 1, partitions: 8}
assert:
  - "key-hash: victims <= 0"
  - "shuffle-shard(partitions=3): victims >= 20"
  - "shuffle-shard(partitions=8): victims >= 90"
  - "shuffle-shard(partitions=3, fair=true): victims <= 0"
  - "dedicated: victims <= 0"
