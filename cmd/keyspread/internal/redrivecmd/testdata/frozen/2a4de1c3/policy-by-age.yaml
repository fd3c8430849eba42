name: old
approvedBy: on-call lead
olderThan: 35.5h30m
