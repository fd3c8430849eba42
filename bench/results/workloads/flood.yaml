# One bot needs 20 consumers, and the group has 12.
name: flood
seed: 1
workload:
  duration: 1m
  rate: 150/s
  users: {count: 2000}
  hot: [{key: bot-a, rate: 500/s}]
  producers: 4
  peak: 5s
topic: {partitions: [12]}
consumers: {service: {rate: 25/s}}
strategies:
  - key-hash
  - pinned
  - isolated
  - isolated: {topic: hot}
  - salted
  - salted: {chosen: true}
  - salted: {detect: online}
  - overflow
  - two-choices
  - w-choices
  - round-robin
