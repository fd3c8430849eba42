# A ledger feeds three read models: customer statements, fraud review and a regulatory export.
# A tax report is added in year 5 and needs the full history.
name: ledger
question: How long does a read model added in year 5 take to build, and could a changefeed build it?
randomSeed: 42
# back: required history; changes: how often a read model is added or changed;
# audit: none, what or why; team: has-time or short-of-time.
readModels: {back: 7y, count: 3, changes: 1/y, at: 5y, audit: why}
history:
  events: 40000000
  length: 7y
  entities: {count: 100000, distribution: "zipf:1"}
  intents: # event types and the column that each changes
    - {name: paid-in, changes: balance, weight: 6, effect: true}
    - {name: paid-out, changes: balance, weight: 6, effect: true}
    - {name: fee-charged, changes: balance}
    - {name: moved, changes: address}
    - {name: address-corrected, changes: address}
    - {name: payment-disputed, weight: 0.5}
    - {name: closed, deletes: true, weight: 0.1}
  versions: # event schemas, oldest first
    - {fields: [id], weight: 5}
    - {fields: [id, amount=0], weight: 3}
    - {fields: [id, amount], weight: 2}
changefeed:
  retention: 30d
  snapshot: true
  schemaChanges:
    - {at: 2y, change: add-nullable, column: country}
    - {at: 4y, change: rename, column: address}
partitions: 12
growTo: 18
rate: 5000/s # write throughput of one worker
