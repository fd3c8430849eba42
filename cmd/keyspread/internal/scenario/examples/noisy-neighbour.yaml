# One of 100 tenants sends two thirds of the records and overloads the topic. It has
# users on every partition, so all other tenants wait for seconds. A producer quota,
# fair queuing or dedicated partitions each confine the delay to that tenant.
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
  - shared: {quota: {rate: 4500/s, burst: 10ms}}
  - shared: {fair: true}
  - dedicated: {top: 1, partitions: 6}
assert:
  - "key-hash: victims >= 99"
  - "shared: victims <= 0"
  - "dedicated: victims <= 0"
  - "shared(quota={rate=4500/s, burst=10ms}): quotaHeld >= 50000"
  - "dedicated: tenantP99MaxSeconds <= 100ms"
