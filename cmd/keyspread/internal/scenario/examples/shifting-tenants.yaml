# Tenant-1 is busy in the morning and tenant-2 in the evening. A partition reserved for
# tenant-1 is idle for most of the day and does not help in the evening. Quotas hold back
# whichever tenant is busy, and that tenant catches up after its peak.
name: shifting-tenants
question: Tenants peak at different times of day. Does a reserved partition help?
seed: 42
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
consumers: {count: 12, service: {rate: 3/s}}
noisyTenants: [tenant-1, tenant-2]
strategies:
  - key-hash
  - per-tenant: {pools: [{tenants: [tenant-1], partitions: 1}]}
  - quota
assert:
  - "key-hash: delayedTenants >= 10"
  - "per-tenant: delayedTenants >= 10"
  - "quota: delayedTenants <= 0"
  - "quota: utilisation <= 81%"
