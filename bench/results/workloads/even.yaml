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
  - salted: {detect: online}
  - overflow
  - two-choices
  - w-choices
  - round-robin
