name: growth-kip-848
question: The topic and a KIP-848 group grow together, and the producer refreshes its metadata every second.
workload: {duration: 40s, rate: 330/s, users: {count: 5000}}
topic: {partitions: [3]}
consumers: {count: 3, service: {rate: 100/s, distribution: constant}}
changes: [{at: 15s, partitions: 6, consumers: 6}]
kafka:
  producer: {metadata.max.age.ms: 1000}
  consumer: {group.protocol: consumer}
