topic: orders
client: java
partitions: 6
threads: {count: 4}
