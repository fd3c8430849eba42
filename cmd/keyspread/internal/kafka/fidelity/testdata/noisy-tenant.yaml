name: noisy-tenant
question: Records are keyed by tenant, and one of 40 tenants sends 30% of them.
workload:
  duration: 40s
  rate: 300/s
  users: {count: 5000}
  tenants: {count: 40, distribution: "hotset:2.5%,30%"}
  key: tenant
topic: {partitions: [12]}
consumers: {count: 6, service: {rate: 100/s, distribution: exponential}}
