name: eviction
question: A slow member exceeds max.poll.interval.ms, recovers and joins again.
workload: {duration: 45s, rate: 240/s, users: {count: 5000}}
topic: {partitions: [12]}
consumers:
  count: 4
  service: {rate: 100/s, distribution: constant}
  changes: [{at: 10s, until: 26s, consumer: 1, speed: 5%}]
kafka:
  consumer: {max.poll.interval.ms: 8000}
