name: growth-producers
question: A topic without a backlog grows, and six producers and the group each refresh their metadata every 10 s.
workload: {duration: 30s, rate: 200/s, keys: 100, producers: 6}
topic: {partitions: [4]}
consumers: {count: 2, service: {rate: 1000/s, distribution: constant}}
changes: [{at: 10s, partitions: 8}]
kafka:
  producer: {metadata.max.age.ms: 10000}
  consumer: {metadata.max.age.ms: 10000}
