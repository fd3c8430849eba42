name: crash
question: One of four members is killed.
workload: {replay: {trace: calm.csv.gz}}
topic: {partitions: [12]}
consumers:
  count: 4
  service: {rate: 100/s, distribution: constant}
  changes: [{at: 12s, consumer: 3, stop: true}]
