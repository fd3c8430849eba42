# A day and a half of US flights in a minute and a half: real times and real keys,
# the route. Nights are quiet, mornings are not, and no route is hot by itself.
name: flights-replay
question: How do real, unevenly used keys spread, with the times at which they really came?
randomSeed: 42
workload:
  replay: {trace: "example:flights", speed: 1440}
topic: {partitions: [6, 12], client: java}
consumers: {members: 6, service: {rate: 70/s, distribution: exponential}}
strategies:
  - key-hash
  - salted: {top: 20, salts: 4}
  - two-choices
