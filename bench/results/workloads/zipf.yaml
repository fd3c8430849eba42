# The activity of 100,000 users follows Zipf's law, with the exponent of YCSB.
name: zipf
seed: 1
workload:
  duration: 1m
  rate: 6000/s
  users: {count: 100000, distribution: "zipf:0.99"}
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
