# A ledger feeds three read models: statements for customers, a queue of payments to
# review, an export for the regulator. In year 5 a fourth comes, for taxes, and is
# built of all that happened until then.
name: ledger
question: In year 5 a new read model is wanted. How long does it take to build, and could a changefeed build it?
randomSeed: 42
# How far back read models reach, how many there are, how often one is added or
# changed; audit: none, what or why; team: has-time or short-of-time.
readModels: {back: 7y, count: 3, changes: 1/y, at: 5y, audit: why}
history:
  events: 40000000
  length: 7y
  entities: {count: 100000, distribution: "zipf:1"}
  intents: # what events mean, and which column of the entity's row becomes another
    - {name: paid-in, changes: balance, weight: 6, effect: true}
    - {name: paid-out, changes: balance, weight: 6, effect: true}
    - {name: fee-charged, changes: balance}
    - {name: moved, changes: address}
    - {name: address-corrected, changes: address}
    - {name: payment-disputed, weight: 0.5}
    - {name: closed, deletes: true, weight: 0.1}
  versions: # of events, oldest first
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
rate: 5000/s # events that one worker writes to its read model
