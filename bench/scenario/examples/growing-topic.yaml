# The topic grows from 12 to 24 partitions while consumers lag, and half of the keys
# move. Their new records can overtake the ones on the old partition, unless producers
# or consumers wait.
name: growing-topic
question: Partitions are added under load. What does each method cost in ordering, pauses and lag?
randomSeed: 42
workload:
  duration: 1m
  rate: 12000/s
  users: {count: 100000, distribution: "zipf:0.7"}
topic: {partitions: [12], client: java}
consumers: {members: 24, threads: per-partition, service: {rate: 950/s, distribution: exponential}}
changes: [{at: 30s, partitions: 24}]
migrations: [at-once, drain-first, new-topic]
