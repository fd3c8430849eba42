# Every 15 s a new key rises to more than one consumer's throughput, and fades again.
# Key hashing overloads one partition after another. A list of the keys that were hot
# in the first half minute does not help with the later ones. Online salting and overflow
# need no list. Overflow moves a key's records only while its partition is overloaded.
name: trending-keys
question: Hot keys appear, peak and fade. Which strategy copes with keys that it has never seen?
seed: 42
workload:
  duration: 90s
  rate: 4000/s
  users: {count: 50000, distribution: "zipf:0.7"}
  trends: {every: 15s, duration: 24s, rate: 1400/s}
  producers: 5
topic: {partitions: [12], client: java}
consumers: {count: 12, service: {rate: 1000/s}}
strategies:
  - key-hash
  - salted: {keys: [trend-0, trend-1], chosen: true}
  - salted: {detect: online, chosen: true}
  - overflow: {decay: 2s}
assert:
  - "key-hash: latencyP99Seconds >= 5s"
  - "salted(keys=2 listed, chosen=true): latencyP99Seconds >= 5s"
  - "overflow: latencyP99Seconds <= 200ms"
