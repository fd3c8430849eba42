# Every 10 s, a new key rises to more than a consumer can process, and fades again.
name: moving
seed: 1
workload:
  duration: 1m
  rate: 4500/s
  users: {count: 100000}
  trends: {every: 10s, duration: 15s, rate: 1500/s}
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
