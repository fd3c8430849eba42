name: steady
question: Six members run at 70% utilisation.
workload: {replay: {trace: even.csv.gz}}
topic: {partitions: [6]}
consumers: {count: 6, service: {rate: 100/s, distribution: constant}}
