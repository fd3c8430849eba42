benchmarks:
  - {package: ./cart, bench: ^BenchmarkPrice$}
  - package: ./stock/...
accepted:
  - name: Price/currency=eur$
    metrics: [time, imbalance]
    because: prices now include tax
