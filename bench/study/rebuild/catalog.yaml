# A product catalogue: rows are edited, a search index and a cache follow. Nobody asks
# what a product was called last year, or why it was renamed.
name: catalog
question: Two views follow the rows of a shop. Is a log of events worth its price?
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
