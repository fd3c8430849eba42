# Four consumers cannot keep up, so lag grows until more join. Consumers beyond the
# partition count stay idle. Try --sweep changes[0].consumers=8,12,24.
name: more-consumers
question: A consumer group is lagging. How quickly do extra consumers catch up?
seed: 42
workload:
  duration: 1m
  rate: 12000/s
  users: {count: 100000, distribution: "zipf:0.7"}
topic: {partitions: [12], client: java}
consumers: {count: 4, service: {rate: 2000/s}}
changes: [{at: 20s, consumers: 12}]
