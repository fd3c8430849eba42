# The records of zipf go to 96 partitions, whose consumers are 8 times slower.
name: zipf-96
seed: 1
workload:
  duration: 1m
  rate: 6000/s
  users: {count: 100000, distribution: "zipf:0.99"}
  producers: 4
  peak: 5s
topic: {partitions: [96]}
consumers: {service: {rate: 125/s}}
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
