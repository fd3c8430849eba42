# A payments outage of ten ticks dead-letters 200 messages. Late retries apply 12 of them,
# and 3 use an incompatible schema.
name: incident
question: What do the schema and idempotency checks prevent in a replay?
ticks: 160
messages: {perTick: 20, keys: 40}
topic: {partitions: 6, capacity: 8}
failures: [{from: 100, to: 109, service: payments, class: dependency-down}]
lateRetries: {messages: [2000..2011], after: 10}
schema: {changes: [{at: 0, kind: breaks}], old: [2012..2014]}
alerts: {depth: 100, age: 15, success: 0.99, baseline: 1, arrivals: 3}
redrives:
  - {name: no check, at: 120, checks: none}
  - {name: schema only, at: 120, checks: schema}
  - {name: idempotency only, at: 120, checks: idempotency}
  - {name: both checks, at: 120}
  - name: both, narrow policy, safe rate
    at: 120
    rate: safe
    policy: {service: payments, class: dependency-down, from: 100, to: 109, max: 250}
