benchmarks:
  - {package: ./cart, bench: ^BenchmarkPrice$}
  - package: ./stock/...
accepted:
  - name: Price/currency=eur$
    metrics: [time, imbalance]
    because: prices now include tax
  - {name: ^BenchmarkCount$, metrics: [allocs/op, B/op], because: counts are copied}
  - {name: ^shop/stock/Reserve$, metrics: [ns/op], because: reservations are locked}
