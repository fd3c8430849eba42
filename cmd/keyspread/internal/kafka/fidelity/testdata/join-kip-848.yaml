name: join-kip-848
question: A fifth member joins under backlog, with the consumer protocol of KIP-848.
workload: {replay: {trace: hot.csv.gz}}
topic: {partitions: [12]}
consumers: {count: 4, assignor: uniform, service: {rate: 100/s, distribution: constant}}
changes: [{at: 24s, consumers: 5}]
kafka:
  consumer: {group.protocol: consumer}
