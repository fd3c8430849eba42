topic: orders
client: java
partitions: 4
keyEncoding: raw
by: records
maxImbalance: 2.5
maxKeyShare: 20%
minDistinctKeys: 50
allowedGrowth: [8, 16]
allowedClients: [franz-go, kafkajs]
maxReorderedShare: 0.1%
scenario: scenario-profile.yaml
strategy: key-hash
coPartitionedWith: [payments]
---
topic: payments
client: java
partitions: 4
offsetAsVersion: true
---
topic: balances
client: java
partitions: 4
compacted: true
acknowledged:
  - {from: 4, to: 6, because: consumers are drained first, byPlan: false}
  - {from: 4, to: 10, in: eu, because: that is another cluster}
---
topic: carts
acknowledged: {from: 12, to: deleted, because: orders replaces it}
