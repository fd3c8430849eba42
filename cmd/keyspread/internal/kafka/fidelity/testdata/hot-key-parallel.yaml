name: hot-key-parallel
question: Each member processes eight keys at a time, and the hot key fills its buffer.
workload: {replay: {trace: hot.csv.gz}}
topic: {partitions: [12]}
consumers: {count: 4, service: {rate: 100/s, distribution: constant}}
strategies: [threads: {count: 8, buffer: 100}]
