name: growth
question: An overloaded topic grows from 4 to 8 partitions.
workload: {replay: {trace: over.csv.gz}}
topic: {partitions: [4]}
consumers: {count: 8, service: {rate: 100/s, distribution: constant}}
changes: [{at: 20s, partitions: 8}]
