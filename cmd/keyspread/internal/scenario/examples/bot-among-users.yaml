# A bot sends a fifth of all records for half of the run. Its partition falls behind,
# which delays every user on that partition.
name: bot-among-users
question: One user suddenly becomes a hot key. What do salting and isolation gain and cost?
seed: 42
workload:
  duration: 1m
  rate: 16000/s
  users: {count: 100000, distribution: "zipf:0.8"}
  hot: [{key: user-8831, rate: 4000/s, from: 15s, to: 45s}]
  producers: 5
topic: {partitions: [12], client: java}
consumers: {count: 12, service: {rate: 2500/s}}
strategies:
  - key-hash
  - salted: {above: 1000/s, salts: 8}
  - isolated: {above: 1000/s, partitions: 2}
  - two-choices
