# The topic of zipf grows from 12 to 18 partitions. For the jump hash, which the topic must have used
# before, add --strategy key-hash --set topic.client=jump.
name: growth
seed: 1
workload:
  duration: 1m
  rate: 6000/s
  users: {count: 100000, distribution: "zipf:0.99"}
  producers: 4
  peak: 5s
topic: {partitions: [18], partitionsToday: 12}
consumers: {service: {rate: 1000/s}}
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
