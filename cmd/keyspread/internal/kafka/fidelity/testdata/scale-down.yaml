name: scale-down
question: Two of five members leave cleanly.
workload: {duration: 40s, rate: 240/s, users: {count: 5000}}
topic: {partitions: [12]}
consumers: {count: 5, service: {rate: 100/s, distribution: constant}}
changes: [{at: 15s, consumers: 3}]
