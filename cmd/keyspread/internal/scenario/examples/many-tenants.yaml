# Records are keyed by tenant. Three of 1,003 tenants each exceed one consumer's
# throughput and delay the eighth of small tenants that share their partitions.
# Dedicated consumers protect the small tenants. The large ones also need salting,
# which reorders their records.
name: many-tenants
question: Three large tenants and 1,000 small ones share a topic. Which tenants are delayed?
seed: 42
workload:
  duration: 30s
  rate: 10000/s
  users: {count: 50000}
  tenants: {count: 1003, distribution: "hotset:0.3%,60%"}
  key: tenant
topic: {partitions: [24], client: java}
consumers: {count: 24, service: {rate: 1200/s}}
noisyTenants: [tenant-0, tenant-1, tenant-2]
strategies:
  - key-hash
  - dedicated: {top: 3, partitions: 1}
  - dedicated: {top: 3, partitions: 3, salted: {top: 3, salts: 3, chosen: true}}
assert:
  - "key-hash: delayedTenants >= 100"
  - "dedicated: delayedTenants <= 0"
  - "dedicated(top=3, partitions=1): latencyP99Seconds >= 10s"
  - "dedicated(top=3, partitions=3, salted={top=3, salts=3, chosen=true}): latencyP99Seconds <= 100ms"
