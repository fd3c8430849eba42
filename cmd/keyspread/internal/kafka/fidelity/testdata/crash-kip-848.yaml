name: crash-kip-848
question: One of four members is killed, with the consumer protocol of KIP-848.
workload: {duration: 45s, rate: 240/s, users: {count: 5000}}
topic: {partitions: [12]}
consumers:
  count: 4
  service: {rate: 100/s, distribution: constant}
  changes: [{at: 12s, consumer: 3, stop: true}]
kafka:
  consumer: {group.protocol: consumer}
