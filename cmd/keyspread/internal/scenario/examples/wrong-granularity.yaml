# Records need per-user order but are keyed by session for better balance. A user's
# sessions go to different partitions, so a later session can silently overtake an
# earlier one. Compare with --set workload.key=user.
name: wrong-granularity
question: Records are keyed by session instead of user. Do a user's records stay in order?
seed: 42
workload:
  duration: 30s
  rate: 20000/s
  users: {count: 5000, distribution: "zipf:1"}
  key: session
  order: user
  sessions: {records: 20}
topic: {partitions: [12], client: java}
consumers: {count: 12, service: {rate: 2000/s}}
strategies: [key-hash]
