name: target
workload: {duration: 2s, rate: 600/s, keys: 1000}
topic: {partitions: [6]}
consumers: {count: 3, target: 60%, service: {rate: 400/s}}
strategies: [key-hash]
