name: hot-key-three-brokers
question: The hot key is written to three brokers, with three replicas.
workload: {replay: {trace: hot.csv.gz}}
topic: {partitions: [12]}
consumers: {count: 4, service: {rate: 100/s, distribution: constant}}
