# The broad policy replays all records older than ten ticks, unchecked, while payments are still down.
# The narrow policy replays only the records of the outage, after it ends.
name: broad-age
question: What happens when a policy replays records by age alone?
ticks: 200
messages: {perTick: 20, keys: 40}
topic: {partitions: 6, capacity: 8}
failures: [{from: 100, to: 139, service: payments, class: dependency-down}]
lateRetries: {messages: [2000..2047], after: 41}
alerts: {depth: 1000, age: 60, success: 0.99, baseline: 1, arrivals: 30}
redrives:
  - {name: older than 10 ticks, at: 100, every: 1, olderThan: 10, checks: none}
  - name: narrow policy, both checks
    at: 145
    rate: safe
    policy: {service: payments, class: dependency-down, from: 100, to: 139, max: 1000}
