# A shared library changed the key from user to country: 12 values over 48
# partitions, four fifths of the users in one of them. At least 36 partitions are
# idle whatever the hash. Compare with --set workload.key=user.
name: wrong-key
question: The key is the country instead of the user. How bad is it, and can a strategy repair it?
randomSeed: 42
workload:
  duration: 20s
  rate: 24000/s
  users: {count: 100000, distribution: "zipf:0.7"}
  groups: {count: 12, distribution: "zipf:2.8", name: country}
  key: group
  order: user
topic: {partitions: [48], client: java}
consumers: {members: 48, service: {rate: 1000/s}}
strategies:
  - key-hash
  - two-choices
  - salted: {above: 1 %, salts: 48}
  - round-robin
