# A whole day with an evening peak of 1.7 times the mean. The group carries the mean
# with ease and the peak hardly: partitions that are a little heavier than others
# fall behind for hours. At noon the topic grows from 12 to 18 partitions, which
# moves keys and, where records wait, loses their order. Without that, as with
# --set changes=[], the longest lag of key hashing lasts three hours more.
name: diurnal-day
question: The peak of the day exceeds what the heaviest partition can do. How long does lag last in a topic that grows at noon?
randomSeed: 42
workload:
  duration: 1d
  rate: 12/s
  arrivals: {diurnal: {amplitude: 0.7, day: 24h, start: 12h}}
  users: {count: 20000, distribution: "zipf:0.9"}
  warmup: 1h
topic: {partitions: [12], client: java}
consumers: {members: 18, threads: per-partition, service: {rate: 1.6/s, distribution: exponential}}
changes: [{at: 12h, partitions: 18}]
strategies:
  - key-hash
  - salted: {above: 0.1/s, salts: 4}
  - two-choices
