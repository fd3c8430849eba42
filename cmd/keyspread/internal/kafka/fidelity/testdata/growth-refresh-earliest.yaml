name: growth-refresh-earliest
question: The topic grows, clients refresh every 5 s, and consumers reset to the earliest offset.
workload: {replay: {trace: over.csv.gz}}
topic: {partitions: [4]}
consumers: {count: 8, service: {rate: 100/s, distribution: constant}}
changes: [{at: 20s, partitions: 8}]
kafka:
  producer: {metadata.max.age.ms: 5000}
  consumer: {metadata.max.age.ms: 5000, auto.offset.reset: earliest}
