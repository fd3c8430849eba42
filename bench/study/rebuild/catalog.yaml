# A product catalogue feeds a search index and a cache. It needs no history or audit trail.
name: catalog
question: Does a product catalogue with two read models need an event log?
randomSeed: 42
readModels: {back: 14d, count: 2, changes: 0.5/y, team: short-of-time}
history:
  events: 3000000
  length: 3y
  entities: {count: 50000, distribution: "zipf:0.8"}
  intents:
    - {name: price-changed, changes: price, weight: 8}
    - {name: described, changes: description}
    - {name: withdrawn, deletes: true, weight: 0.1}
changefeed: {retention: 30d, snapshot: true}
partitions: 6
rate: 5000/s
