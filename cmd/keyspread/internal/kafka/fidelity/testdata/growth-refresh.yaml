name: growth-refresh
question: The topic grows, and clients refresh their metadata every 5 s.
workload: {replay: {trace: over.csv.gz}}
topic: {partitions: [4]}
consumers: {count: 8, service: {rate: 100/s, distribution: constant}}
changes: [{at: 20s, partitions: 8}]
kafka:
  producer: {metadata.max.age.ms: 5000}
  consumer: {metadata.max.age.ms: 5000}
