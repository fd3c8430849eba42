# The charge succeeds, but the e-mail fails. A replay starts again from the first step.
name: later-step
question: The second of two effects failed. Does the replay repeat the first?
ticks: 140
messages: {perTick: 20, keys: 40}
steps: [charge, e-mail]
failures: [{from: 100, to: 109, step: e-mail, service: mail, class: dependency-down}]
redrives:
  - {name: no claim, at: 120, checks: schema}
  - {name: a claim for each message, at: 120, claims: message}
  - {name: a claim for each step, at: 120}
