name: join-cooperative
question: A fifth member joins under backlog, with the cooperative-sticky assignor.
workload: {replay: {trace: hot.csv.gz}}
topic: {partitions: [12]}
consumers: {count: 4, assignor: cooperative-sticky, service: {rate: 100/s, distribution: constant}}
changes: [{at: 24s, consumers: 5}]
