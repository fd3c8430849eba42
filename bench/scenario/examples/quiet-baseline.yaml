# A million users of similar weight, consumers at two thirds of their capacity.
# Key hashing is fair by itself here: every other strategy pays with order for an
# evenness that nobody needs.
name: quiet-baseline
question: Is plain key hashing good enough when nobody is hot?
randomSeed: 42
workload:
  duration: 30s
  rate: 20000/s
  users: {count: 200000, distribution: "lognormal:0,1"}
  producers: 3
topic: {partitions: [12], client: java}
consumers: {members: 12, service: {rate: 2500/s, distribution: exponential}}
strategies: [key-hash, sticky, two-choices]
assert:
  - "key-hash: imbalance <= 1.2"
  - "key-hash: reorderedShare <= 0"
