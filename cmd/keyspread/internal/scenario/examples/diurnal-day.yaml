# Traffic peaks at 1.7 times the mean in the evening, and the busier partitions lag for
# hours. At noon the topic grows from 12 to 18 partitions, which moves keys and can
# reorder pending records. With --set changes=[], the longest lag episode under key
# hashing lasts three hours longer.
name: diurnal-day
question: The daily peak overloads a partition. How long does lag last if the topic grows at noon?
seed: 42
workload:
  duration: 1d
  rate: 12/s
  arrivals: {diurnal: {amplitude: 0.7, day: 24h, start: 12h}}
  users: {count: 20000, distribution: "zipf:0.9"}
  warmup: 1h
topic: {partitions: [12], client: java}
consumers: {count: 18, service: {rate: 1.6/s}}
kafka:
  consumer: {max.poll.records: 100, auto.offset.reset: earliest} # 500 records would take over 5 minutes.
changes: [{at: 12h, partitions: 18}]
strategies:
  - key-hash
  - salted: {above: 0.1/s, salts: 4}
  - two-choices
