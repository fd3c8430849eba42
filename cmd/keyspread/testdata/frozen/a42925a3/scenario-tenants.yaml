name: tenants
randomSeed: 7
workload:
  duration: 4s
  rate: 200/s
  arrivals: {diurnal: {amplitude: 0.5, day: 4s, start: 1s}}
  users: {count: 200}
  tenants: {count: 10, distribution: "hotset:10%,30%"}
  key: tenant
  order: user
  sizes: {fixed: 200B}
topic: {partitions: [6]}
consumers: {members: 6, service: {rate: 100kB/s}}
victims: {of: [tenant-0]}
strategies:
  - shared: {quota: {rate: 80/s, burst: 200ms, over: reject, at: producers}}
  - shared: {fair: true}
  - dedicated: {top: 1, partitions: 2, topics: true, members: 1}
  - dedicated: {tenants: [tenant-1, tenant-2]}
  - tiered: {tiers: [{top: 1, partitions: 2}, {tenants: [tenant-3], partitions: 1}], fair: true}
  - shuffle-shard: {partitions: 2, quota: {rate: 80/s, overrides: [{tenants: [tenant-0, tenant-1], rate: 90/s}]}}
