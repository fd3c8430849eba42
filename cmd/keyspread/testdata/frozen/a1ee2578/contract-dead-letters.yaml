topic: orders
client: java
partitions: 6
---
topic: orders-dlt
client: java
partitions: 6
deadLetterOf: orders
