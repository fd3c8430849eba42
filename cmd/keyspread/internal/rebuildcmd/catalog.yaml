# A product catalogue feeds a search index and a cache. It needs no history or audit trail.
name: catalog
readModels: {back: 14d, count: 2, changes: 0.5/y}
history:
  events: 3000000
  length: 3y
  entities: {count: 50000, distribution: "zipf:0.8"}
  intents:
    - {name: price-changed, change: price, weight: 8}
    - {name: described, change: description}
    - {name: withdrawn, change: deletion, weight: 0.1}
cdc: {retention: 30d, snapshot: true}
partitions: 6
rate: 5000/s
canRunEventStore: false # the team lacks the engineering time
