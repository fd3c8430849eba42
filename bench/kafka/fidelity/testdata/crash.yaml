name: crash
question: One of four members is killed.
workload: {replay: {trace: calm.csv.gz}}
topic: {partitions: [12]}
consumers:
  members: 4
  service: {rate: 100/s}
  changes: [{at: 12s, member: 3, stop: true}]
