# tenant-1 is large in the morning and tenant-2 in the evening. Last month only
# tenant-1 was, and it was given a partition of its own. That is idle for most of the
# day, and in the evening others wait behind tenant-2 as before: a fixed assignment
# does not follow the traffic. A quota for everybody does, since it need not know who
# is large; whoever is waits at the producer.
name: shifting-tenants
question: Tenants are large at different times of the day. What is a partition worth that one of them was given?
randomSeed: 42
workload:
  duration: 1d
  rate: 10/s
  users: {count: 5000}
  tenants: {count: 200}
  key: tenant
  hot:
    - {key: tenant-1, rate: 4/s, from: 8h, to: 12h}
    - {key: tenant-2, rate: 4/s, from: 18h, to: 22h}
topic: {partitions: [12], client: java}
consumers: {members: 12, service: {rate: 3/s}}
victims: {of: [tenant-1, tenant-2], above: 10}
strategies:
  - key-hash
  - dedicated: {tenants: [tenant-1]}
  - shared: {quota: {rate: 1/s, burst: 1m}}
assert:
  - "key-hash: victims >= 25"
  - "dedicated: victims >= 10"
  - "shared: victims <= 0"
