name: tenants
workload:
  duration: 4s
  rate: 200/s
  arrivals: {diurnal: {amplitude: 0.5, day: 4s, start: 1s}}
  keys: 200
  topKey: 5%
  tenants: {count: 10}
  topTenant: 30%
  others: equal
  key: "{tenant}:{user%8}"
  order: user
  sizes: {fixed: 200B}
topic: {partitions: [6]}
consumers: {service: {rate: 100kB/s}}
strategies:
  - quota: {rate: 80/s, tenants: [{tenant: tenant-0, rate: 90/s}], burst: 200ms, over: reject, at: producers}
  - fair-queue: {buffer: 500, quota: {rate: 80/s, over: delay, at: consumers}}
  - dedicated: {top: 1, partitions: 2, consumers: 1, salted: {top: 1, salts: 2}, quota: {rate: 80/s}, fair: true, buffer: 500}
  - dedicated: {tenants: [tenant-1]}
  - per-tenant: {pools: [{top: 1, partitions: 2}, {tenants: [tenant-3], partitions: 1}], fair: true}
  - shuffle-shard: {partitions: 2, quota: {rate: 80/s}}
noisyTenants: [tenant-0]
