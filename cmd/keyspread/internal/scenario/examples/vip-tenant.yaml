# Records are keyed by tenant, and one of 100 tenants has a third of the users. It stays
# on one partition however many are added: try --partitions 12,24,48. With --set
# workload.key=tenant+user, it spreads out and keeps per-user order.
name: vip-tenant
question: One tenant exceeds a consumer's throughput. Which strategy handles it, and at what cost?
seed: 42
workload:
  duration: 40s
  rate: 15000/s
  users: {count: 50000}
  tenants: {count: 100, distribution: "zipf:1.4"}
  key: tenant
topic: {partitions: [12], client: java}
consumers: {count: 12, service: {rate: 2000/s}}
strategies:
  - key-hash
  - isolated: {top: 1, topic: vip, partitions: 4, consumers: 4}
  - isolated: {top: 1, topic: vip, partitions: 4, consumers: 4, topicSalts: 16}
  - salted: {above: 5%, salts: 8, chosen: true}
  - two-choices
