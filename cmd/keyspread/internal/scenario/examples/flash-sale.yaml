# Bursts reach five times the mean rate, and three reseller bots are active for two
# seconds. Averages look harmless, so compare the peak lag and drain time.
name: flash-sale
question: Traffic is bursty and three keys are hot at once. Does lag drain between bursts?
seed: 42
workload:
  duration: 1m
  rate: 10000/s
  arrivals: {bursts: {onShare: 0.2, period: 10s}}
  users: {count: 50000, distribution: "zipf:0.9"}
  hot:
    - {key: user-17, rate: 1500/s, from: 20s, to: 22s}
    - {key: user-23, rate: 1500/s, from: 20s, to: 22s}
    - {key: user-31, rate: 1500/s, from: 20s, to: 22s}
  producers: 8
topic: {partitions: [24], client: java}
consumers: {count: 12, service: {rate: 3000/s}}
strategies:
  - key-hash
  - salted: {above: 400/s, salts: 4}
  - salted: {above: 400/s, salts: 4, choose: round-robin, chosen: true}
  - two-choices
