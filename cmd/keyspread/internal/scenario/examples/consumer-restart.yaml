# One of six consumers hangs for 40 s. After 10 s the group reassigns its partitions to
# the others, which have little spare capacity. Remove sessionTimeout to use Kafka's default
# of 45 s, with which two partitions wait for the full 40 s.
name: consumer-restart
question: A consumer hangs and the group rebalances. How much lag builds up, and for how long?
seed: 42
workload:
  duration: 2m
  rate: 6000/s
  users: {count: 50000, distribution: "zipf:0.8"}
topic: {partitions: [12], client: java}
consumers:
  count: 6
  service: {rate: 1600/s}
  changes: [{at: 30s, consumer: 2, stop: true, until: 70s, sessionTimeout: 10s}]
strategies:
  - key-hash
  - two-choices
