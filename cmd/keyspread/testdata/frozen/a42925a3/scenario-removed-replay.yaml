name: removed-replay
workload:
  duration: 30s
  replay: {trace: trace.csv, repeat: true}
consumers: {service: {rate: 500/s}}
