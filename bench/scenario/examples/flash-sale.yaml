# Records come in bursts at five times the mean rate, and for two seconds three
# resellers buy by program. Means look harmless: what counts is the lag at the end
# of each burst and how long it takes to drain.
name: flash-sale
question: Traffic comes in bursts and three keys are hot at once. Does the lag drain between bursts?
randomSeed: 42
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
consumers: {members: 12, service: {rate: 3000/s, distribution: exponential}}
strategies:
  - key-hash
  - salted: {above: 400/s, salts: 4}
  - salted: {above: 400/s, salts: 4, choose: turn, place: placed}
  - two-choices
