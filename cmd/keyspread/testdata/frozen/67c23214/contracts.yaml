topic: orders
client: java
partitions: 4
keyEncoding: raw
maxImbalance: 2.5
maxKeyShare: 20 %
minDistinctKeys: 50
allowedGrowth: [8, 16]
allowedClients: [franz-go, kafkajs]
---
topic: 2024
client: librdkafka
partitions: 3
keyEncoding: int64
maxKeyShare: 0.25
