name: batching
question: The producer lingers, and consumers wait for larger fetches and take smaller polls.
workload: {duration: 30s, rate: 280/s, users: {count: 5000}}
topic: {partitions: [8]}
consumers: {count: 4, service: {rate: 100/s, distribution: constant}}
kafka:
  producer: {linger.ms: 50}
  consumer: {fetch.min.bytes: 3000, max.poll.records: 10, auto.commit.interval.ms: 1000}
