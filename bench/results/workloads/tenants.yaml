# Records are keyed by tenant. The largest of 200 tenants has a sixth of the users.
name: tenants
seed: 1
workload:
  duration: 1m
  rate: 6000/s
  users: {count: 100000}
  tenants: {count: 200, distribution: "zipf:0.99"}
  key: tenant
  producers: 4
  peak: 5s
topic: {partitions: [12]}
consumers: {service: {rate: 1000/s}}
strategies:
  - key-hash
  - threads
  - pinned
  - isolated
  - isolated: {topic: hot}
  - salted
  - salted: {chosen: true}
  - salted: {detect: online}
  - overflow
  - two-choices
  - w-choices
  - round-robin
