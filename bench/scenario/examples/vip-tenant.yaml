# The key is the tenant, because order per tenant was wanted, and one of 100
# tenants has a third of the users. More partitions or more consumers change
# nothing: the tenant stays on one. Try --set workload.key=tenant+user, which keeps
# the order of each user, and --partitions 12,24,48.
name: vip-tenant
question: One tenant is larger than a consumer. Which strategy carries it, and who pays?
randomSeed: 42
workload:
  duration: 40s
  rate: 15000/s
  users: {count: 50000}
  tenants: {count: 100, distribution: "zipf:1.4"}
  key: tenant
topic: {partitions: [12], client: java}
consumers: {members: 12, service: {rate: 2000/s}}
strategies:
  - key-hash
  - isolated: {top: 1, topic: vip, partitions: 4, members: 4}
  - isolated: {top: 1, topic: vip, partitions: 4, members: 4, salts: 16}
  - salted: {above: 5 %, salts: 8, place: placed}
  - two-choices
