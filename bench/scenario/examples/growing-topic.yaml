# The topic grows from 12 to 24 partitions while consumers lag behind. Half of the
# keys move. If producers go on at once their new records are worked off before those
# that wait in the old partition; to keep the order somebody has to wait.
name: growing-topic
question: Partitions are added under load. What does each way to do it cost in order, pauses and lag?
randomSeed: 42
workload:
  duration: 1m
  rate: 12000/s
  users: {count: 100000, distribution: "zipf:0.7"}
topic: {partitions: [12], client: java}
consumers: {members: 24, threads: per-partition, service: {rate: 950/s, distribution: exponential}}
changes: [{at: 30s, partitions: 24}]
migrations: [at-once, drain-first, new-topic]
