# The benchmarks that "keyspread compare --base main" and "make bench-ci" compare.
# cmd/keyspread/guides/ci.md describes this file, and how to accept a change that is meant to worsen a metric.
benchmarks:
  # The balance, ordering loss and churn of every strategy on every workload. These are simulated, so one run is enough.
  - {package: ./bench, bench: ^BenchmarkStrategy$}

  # murmur2, and the clients' partitioners.
  - {package: ./partition, bench: ^Benchmark(Murmur2|Place)$|^BenchmarkBulkHash$/^bytes=8-40$}

  # The routers, in the simulator and in a producer.
  - {package: ./salting, bench: ^BenchmarkRoute$}
  - {package: ./partition/deploy, bench: ^BenchmarkHotKeyPlans$}

  # The dedup hot path in memory, alone and within the consumer. The other stores would mostly time a disk.
  - {package: ./bench/dedup, bench: ^BenchmarkDedup$/^store=memory$}
  - {package: ./bench/consumer, bench: ^BenchmarkRecord$}

  # The speed of the simulator, with the model of Kafka clients that the commands use.
  - {package: ./bench/internal/engine, bench: ^BenchmarkEvents$/^model=kafka$}
