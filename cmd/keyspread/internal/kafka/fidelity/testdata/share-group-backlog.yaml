name: share-group-backlog
question: A hot key overloads a share group of four members on two partitions for 15 s.
workload:
  duration: 40s
  rate: 200/s
  users: {count: 5000}
  hot: [{key: user-8831, rate: 170/s, from: 10s, to: 25s}]
topic: {partitions: [2]}
consumers: {count: 2, service: {rate: 100/s, distribution: constant}}
strategies: [share-group: {consumers: 4}]
