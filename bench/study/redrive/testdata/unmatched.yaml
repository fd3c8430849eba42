# Every message is dead-lettered, 90 per tick. A policy for another service is applied in every tick
# and matches nothing. The number of records is 90 times the number of ticks.
name: unmatched
ticks: 10000
messages: {perTick: 90, keys: 1000}
failures: [{from: 0, to: 9999, service: search, class: dependency-down}]
redrives:
  - name: policy for another service
    at: 0
    every: 1
    policy: {service: payments, class: dependency-down, from: 0, to: 9999, max: 500}
