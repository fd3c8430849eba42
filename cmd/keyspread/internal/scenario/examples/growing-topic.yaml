# The topic grows from 12 to 24 partitions while consumers lag, and half of the keys
# move. Their new records can overtake the ones on the old partition, unless producers
# or consumers wait. Records are lost if producers see the new partitions before the
# consumers do; try --set kafka.consumer.auto.offset.reset=earliest. The clients refresh
# their metadata every 10 s instead of every 5 minutes, so that the run can be short.
name: growing-topic
question: Partitions are added under load. What does each method cost in loss, ordering and lag?
seed: 42
workload:
  duration: 1m
  rate: 12000/s
  users: {count: 100000, distribution: "zipf:0.7"}
topic: {partitions: [12], client: java}
consumers: {count: 24, service: {rate: 950/s}}
kafka:
  producer: {metadata.max.age.ms: 10000}
  consumer: {metadata.max.age.ms: 10000}
changes: [{at: 30s, partitions: 24}]
migrations: [at-once, drain-first, new-topic]
