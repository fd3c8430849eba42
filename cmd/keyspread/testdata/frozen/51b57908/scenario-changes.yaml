name: changes
workload:
  duration: 6s
  rate: 100/s
  arrivals: constant
  users: {count: 100, distribution: "lognormal:0,1"}
  tenants: {count: 5, distribution: "hotset:20%,50%"}
  groups: {count: 4, distribution: "pareto:1.5", name: region}
  key: session
  order: group
  sessions: {records: 5}
topic: {partitions: [4], client: librdkafka}
consumers:
  model: fifo
  count: 3
  parallelPartitions: true
  service: {quantiles: {0.5: 1ms, 0.99: 5ms, 1: 10ms}}
  changes:
    - {at: 1s, consumer: 0, speed: 50%, until: 2s}
    - {at: 1s, consumer: 1, stop: true, until: 3s, restart: true, sessionTimeout: 1s}
changes: [{at: 4s, partitions: 8}, {at: 5s, consumers: 4}]
migrations: [at-once, drain-first, new-topic]
