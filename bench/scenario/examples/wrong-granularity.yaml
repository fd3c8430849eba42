# Order is wanted per user, and the key is the session, because that balances so
# well. Sessions of one user lie on different partitions: where one partition lags
# behind another, the user's next session is worked off before the last one, and
# nothing tells. Compare with --set workload.key=user.
name: wrong-granularity
question: The key is the session instead of the user. What becomes of the order of a user's records?
randomSeed: 42
workload:
  duration: 30s
  rate: 20000/s
  users: {count: 5000, distribution: "zipf:1"}
  key: session
  order: user
  sessions: {records: 20}
topic: {partitions: [12], client: java}
consumers: {members: 12, service: {rate: 2000/s, distribution: exponential}}
strategies: [key-hash]
