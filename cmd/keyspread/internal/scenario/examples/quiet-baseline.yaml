# The topic has 200,000 similar users, and consumers run at two thirds of their
# capacity. Key hashing is already balanced. The other strategies give up ordering for
# little benefit.
name: quiet-baseline
question: Is plain key hashing good enough without hot keys?
seed: 42
workload:
  duration: 30s
  rate: 20000/s
  users: {count: 200000, distribution: "lognormal:0,1"}
  producers: 3
topic: {partitions: [12], client: java}
consumers: {count: 12, service: {rate: 2500/s}}
strategies: [key-hash, sticky, two-choices]
assert:
  - "key-hash: imbalance <= 1.2"
  - "key-hash: reorderedShare <= 0"
