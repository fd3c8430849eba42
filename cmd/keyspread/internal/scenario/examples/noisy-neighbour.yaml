# One of 100 tenants sends two thirds of the records and overloads the topic. It has
# users on every partition, so all other tenants wait for seconds. Quotas or per-tenant
# partitions confine the delay to that tenant, which never catches up. A fair queue does
# so only until its buffer is full. Dedicated consumers are added, and remove the delay.
name: noisy-neighbour
question: One tenant overloads the consumers. Who is delayed, and what does each fix cost?
seed: 42
workload:
  duration: 30s
  rate: 11000/s
  users: {count: 20000}
  tenants: {count: 100, distribution: "hotset:1%,64%"}
topic: {partitions: [12], client: java}
consumers: {count: 12, service: {rate: 850/s}}
strategies:
  - key-hash
  - quota
  - fair-queue
  - dedicated
  - per-tenant
assert:
  - "key-hash: delayedTenants >= 99"
  - "quota: delayedTenants <= 0"
  - "fair-queue: delayedTenants >= 99"
  - "per-tenant: delayedTenants <= 0"
  - "dedicated: delayedTenants <= 0"
  - "quota: utilisation <= 81%"
  - "quota: quotaHeld >= 50000"
  - "dedicated: tenantP99MaxSeconds <= 100ms"
