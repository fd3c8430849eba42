name: growth-producers-earliest
question: The topic with six producers grows, and consumers reset to the earliest offset.
workload: {duration: 30s, rate: 200/s, keys: 100, producers: 6}
topic: {partitions: [4]}
consumers: {count: 2, service: {rate: 1000/s, distribution: constant}}
changes: [{at: 10s, partitions: 8}]
kafka:
  producer: {metadata.max.age.ms: 10000}
  consumer: {metadata.max.age.ms: 10000, auto.offset.reset: earliest}
