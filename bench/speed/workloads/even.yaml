# 100,000 users send equally often.
name: even
seed: 1
workload:
  duration: 1m
  rate: 6000/s
  users: {count: 100000}
  producers: 4
  peak: 5s
topic: {partitions: [12]}
consumers: {service: {rate: 1000/s}}
strategies:
  - key-hash
  - round-robin
  - salted
  - salted: {chosen: true}
  - salted: {detect: online}
  - pinned
  - isolated
  - isolated: {topic: hot}
  - overflow
  - two-choices
  - w-choices
