# One of six consumers hangs for 40 s. After ten the group notices and gives its
# partitions to the others, which have room for them, but not much. With static
# membership (leave out sessionTimeout) two partitions would wait for the whole time.
name: consumer-restart
question: A consumer hangs and the group rebalances. How much lag is there, and when is it gone?
randomSeed: 42
workload:
  duration: 2m
  rate: 6000/s
  users: {count: 50000, distribution: "zipf:0.8"}
topic: {partitions: [12], client: java}
consumers:
  members: 6
  service: {rate: 1600/s, distribution: exponential}
  changes: [{at: 30s, member: 2, stop: true, until: 70s, sessionTimeout: 10s}]
strategies:
  - key-hash
  - two-choices
