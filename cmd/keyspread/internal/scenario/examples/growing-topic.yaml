# The topic grows from 12 to 24 partitions while consumers lag, and half of the keys
# move. Each producer sees the new partitions at its own moment, so a key uses two
# partitions for a while, and new records can overtake the backlog. Records are lost if
# producers see the partitions before the consumers do; try
# --set kafka.consumer.auto.offset.reset=earliest. The clients refresh their metadata
# every 10 s instead of every 5 minutes, so that the run can be short.
name: growing-topic
question: Partitions are added under load. What is reordered or lost, and which pause prevents that?
seed: 42
workload:
  duration: 1m
  rate: 12000/s
  producers: 6
  users: {count: 100000, distribution: "zipf:0.7"}
topic: {partitions: [12], client: java}
consumers: {count: 24, service: {rate: 950/s}}
kafka:
  producer: {metadata.max.age.ms: 10000}
  consumer: {metadata.max.age.ms: 10000}
changes: [{at: 30s, partitions: 24}]
migrations: [at-once, drain-first, new-topic]
