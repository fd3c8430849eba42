name: hot-key
question: A hot key overloads one of four members.
workload: {replay: {trace: hot.csv.gz}}
topic: {partitions: [12]}
consumers: {count: 4, service: {rate: 100/s, distribution: constant}}
