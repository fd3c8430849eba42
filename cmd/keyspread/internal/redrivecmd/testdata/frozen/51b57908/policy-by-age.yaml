name: old
approvedBy: on-call lead
olderThan: 1d12h
