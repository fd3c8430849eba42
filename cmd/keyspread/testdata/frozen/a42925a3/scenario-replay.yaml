name: replay
workload:
  replay: {trace: trace.csv, speed: 2}
topic: {partitions: [2, 4]}
consumers: {service: {rate: 500/s}}
