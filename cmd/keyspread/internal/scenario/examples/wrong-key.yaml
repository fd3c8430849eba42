# A shared library changed the key from user to country. That leaves 12 keys for 48
# partitions, and one country has 80% of the users. At least 36 partitions are idle with
# any hash. Compare with --set workload.key=user.
name: wrong-key
question: Records are keyed by country instead of user. How bad is it, and can a strategy help?
seed: 42
workload:
  duration: 20s
  rate: 24000/s
  users: {count: 100000, distribution: "zipf:0.7"}
  groups: {count: 12, distribution: "zipf:2.8", name: country}
  key: group
  order: user
topic: {partitions: [48], client: java}
consumers: {count: 48, service: {rate: 1000/s}}
strategies:
  - key-hash
  - two-choices
  - salted: {above: 1%, salts: 48}
  - round-robin
