# One of 100 tenants sends two thirds of the records and overloads the topic. It has
# users on every partition, so all other tenants wait for seconds. A producer quota,
# a fair queue or per-tenant partitions each confine the delay to that tenant. Dedicated
# consumers remove the delay, because they are added to the group.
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
  - "key-hash: victims >= 99"
  - "quota: victims <= 0"
  - "fair-queue: victims <= 0"
  - "per-tenant: victims <= 0"
  - "dedicated: victims <= 0"
  - "quota: quotaHeld >= 50000"
  - "dedicated: tenantP99MaxSeconds <= 100ms"
