topic: orders
client: java
partitions: 6
workers: {count: 4}
