# Records are keyed by user. One of 100 tenants takes the group from 50% to 125%.
name: noisy
seed: 1
workload:
  duration: 1m
  rate: 6000/s
  users: {count: 100000}
  tenants: {count: 100, distribution: "hotset:1%,60%"}
  producers: 4
  peak: 5s
topic: {partitions: [12]}
consumers: {service: {rate: 400/s}}
strategies:
  - key-hash
  - quota
  - fair-queue
  - dedicated
  - shuffle-shard
  - per-tenant
