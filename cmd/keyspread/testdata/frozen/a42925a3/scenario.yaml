name: keys
question: Which strategy helps?
randomSeed: 42
workload:
  duration: 4s
  rate: 200/s
  arrivals: {bursts: {onShare: 0.25, period: 2s}}
  users: {count: 100, distribution: "zipf:0.7"}
  hot: [{key: user-8, rate: 50/s, from: 1s, to: 3s}]
  producers: 2
  sizes: {uniform: {min: 100B, max: 1kB}}
  nullShare: 1 %
  warmup: 1s
topic: {partitions: [6], client: java, keyEncoding: raw}
consumers:
  members: 3
  threads: per-member
  assignor: round-robin
  service: {rate: 500/s, distribution: exponential}
strategies:
  - key-hash
  - round-robin
  - sticky
  - salted: {above: 30/s, detect: online, window: 2s, salts: 4, choose: record}
  - salted: {keys: [user-8], salts: 3, choose: turn, place: hashed}
  - isolated: {top: 1, topic: hot, partitions: 2, members: 2, salts: 4, place: hashed}
  - two-choices
  - w-choices: {head: known}
  - d-choices: {head: detected}
assert: ["key-hash: reorderedShare <= 0", "imbalance <= 8"]
