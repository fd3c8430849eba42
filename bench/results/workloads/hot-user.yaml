# One user sends a quarter of the records, which is more than a consumer can process.
name: hot-user
seed: 1
workload:
  duration: 1m
  rate: 4500/s
  users: {count: 100000}
  hot: [{key: user-8831, rate: 1500/s}]
  producers: 4
  peak: 5s
topic: {partitions: [12]}
consumers: {service: {rate: 1000/s}}
strategies:
  - key-hash
  - threads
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
