# Replays 36 hours of US flights in 90 seconds, keyed by route. Nights are quiet and
# mornings are busy, but no single route is hot.
name: flights-replay
question: How well do real, skewed keys spread with their real arrival times?
seed: 42
workload:
  replay: {trace: "example:flights", speed: 1440}
topic: {partitions: [6, 12], client: java}
consumers: {count: 6, service: {rate: 70/s}}
strategies:
  - key-hash
  - salted: {top: 20, salts: 4}
  - two-choices
