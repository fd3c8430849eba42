# A real day of Wikipedia edits, keyed by editor, is replayed in a minute.
name: wikipedia
seed: 1
workload:
  replay: {trace: "example:wikipedia", speed: 1440}
  producers: 4
  peak: 5s
topic: {partitions: [12]}
consumers: {service: {rate: 150/s}}
strategies:
  - key-hash
  - threads
  - pinned
  - isolated
  - isolated: {topic: hot}
  - salted
  - salted: {chosen: true}
  - salted: {detect: online}
  - overflow
  - two-choices
  - w-choices
  - round-robin
