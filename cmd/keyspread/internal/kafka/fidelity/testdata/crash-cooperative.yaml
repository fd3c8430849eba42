name: crash-cooperative
question: A member is killed, with cooperative-sticky, a 10 s session timeout and polls of 100 records.
workload: {duration: 45s, rate: 250/s, users: {count: 5000, distribution: "zipf:0.7"}}
topic: {partitions: [8]}
consumers:
  count: 4
  assignor: cooperative-sticky
  service: {rate: 100/s, distribution: exponential}
  changes: [{at: 12s, consumer: 1, stop: true}]
kafka:
  consumer: {session.timeout.ms: 10000, max.poll.records: 100}
