# Four consumers are too few for the traffic, and records pile up until more join. No
# more than the topic has partitions help: compare 8, 12 and 24 with
#   --sweep changes[0].members=8,12,24
name: more-consumers
question: A group lags behind. How soon do more consumers catch up?
randomSeed: 42
workload:
  duration: 1m
  rate: 12000/s
  users: {count: 100000, distribution: "zipf:0.7"}
topic: {partitions: [12], client: java}
consumers: {members: 4, service: {rate: 2000/s, distribution: exponential}}
changes: [{at: 20s, members: 12}]
