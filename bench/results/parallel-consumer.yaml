# The example in the README of confluentinc/parallel-consumer, for published.md. Its 10,000 records are waiting when the
# consumer starts, so here they all arrive within 0.1 s.
name: parallel-consumer
workload:
  duration: 100ms
  rate: 100000/s
  arrivals: constant
  keys: 20
topic: {partitions: [1]}
consumers:
  service: {quantiles: {1: 5ms}} # any time from 0 to 5 ms is equally likely
strategies:
  - threads: {count: 16}
