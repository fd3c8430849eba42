name: hot-key-large-records
question: The hot-key traffic has records of 10 kB.
workload: {replay: {trace: hot.csv.gz}, sizes: {fixed: 10kB}}
topic: {partitions: [12]}
consumers: {count: 4, service: {rate: 100/s, distribution: constant}}
