name: payments-down
approvedBy: on-call lead
service: payments
class: dependency-down
from: 2026-03-01T10:00:00Z
to: 2026-03-01T12:30:00.5+01:00
max: 500
