# A ledger feeds three read models: customer statements, fraud review and a regulatory export.
# A tax report is added in year 5 and needs the full history.
name: ledger
readModels:
  back: 7y      # how far back they need events
  count: 3
  changes: 1/y  # how often one is added or changed
  at: 5y        # age of the history at the rebuild; the default is its length
  audit: why    # the audit trail must show: none (default), what, or why
history:
  events: 40000000
  length: 7y
  entities: {count: 100000, distribution: "zipf:1"}
  intents: # event types, the row change that CDC sees of each, and how frequent they are
    - {name: paid-in, change: balance, weight: 6}
    - {name: paid-out, change: balance, weight: 6}
    - {name: fee-charged, change: balance}
    - {name: moved, change: address}
    - {name: address-corrected, change: address}
    - {name: payment-disputed, weight: 0.5}
    - {name: closed, change: deletion, weight: 0.1}
cdc: {retention: 30d, snapshot: true, reasonColumn: false}
partitions: 12
rate: 5000/s # events that one worker applies
