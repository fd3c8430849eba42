name: keys
question: Which strategy helps?
seed: 42
workload:
  duration: 4s
  rate: 200/s
  arrivals: {bursts: {onShare: 25%, period: 2s}}
  users: {count: 100, distribution: "zipf:0.7"}
  hot: [{key: user-8, rate: 50/s, from: 1s, to: 3s, rise: 500ms, fade: 500ms}]
  trends: {every: 2s, duration: 1s, rate: 20/s}
  producers: 2
  sizes: {uniform: {min: 100B, max: 1kB}}
  nullShare: 1%
  warmup: 1s
  peak: 1s
topic: {partitions: [6], partitionsToday: 3, client: java, keyEncoding: raw}
consumers:
  model: kafka
  count: 3
  threads: 1
  assignor: cooperative-sticky
  service: {rate: 500/s, distribution: constant}
kafka:
  producer: {linger.ms: 10}
  consumer: {max.poll.records: 100}
  broker: {group.consumer.heartbeat.interval.ms: 6000}
  transportDelay: 3ms
strategies:
  - key-hash
  - no-key
  - round-robin
  - sticky
  - salted: {above: 30/s, detect: online, window: 2s, salts: 4, choose: record}
  - salted: {top: 2, chosen: true, choose: round-robin}
  - salted: {keys: [user-8], salts: 3, choose: random}
  - salted: {table: [{key: user-0, keyHex: 757365722d30, partitions: [0, 2]}]}
  - pinned: {top: 2}
  - pinned: {table: [{key: user-0, partitions: [1]}]}
  - isolated: {above: 10%, detect: known, partitions: 1}
  - isolated: {keys: [user-8], topic: hot, partitions: 2, consumers: 2, topicSalts: 4}
  - isolated: {table: [{key: user-0, partitions: [1]}]}
  - overflow: {keyRate: 5/s, partitionRate: 60/s, decay: 1s, topic: spill, partitions: 2, consumers: 1}
  - overflow: {keyRate: 5000/s, partitionRate: 60000/s, byBytes: true}
  - two-choices
  - w-choices: {head: known}
  - d-choices: {head: detected}
  - threads: {count: 4, buffer: 500}
  - share-group: {consumers: 8}
assert: ["key-hash: reorderedShare <= 0", "imbalance <= 6"]
