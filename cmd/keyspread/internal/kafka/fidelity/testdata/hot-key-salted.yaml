name: hot-key-salted
question: The hot key uses eight salts in turn.
workload: {replay: {trace: hot.csv.gz}}
topic: {partitions: [12]}
consumers: {count: 4, service: {rate: 100/s, distribution: constant}}
strategies: [salted: {top: 1, salts: 8, choose: round-robin}]
