#!/usr/bin/env bash
# Benchmarks the hot loops and whole commands, and prints each target before its results.
# "make speed" saves the output as bench.txt and renders it as README.md.
#
#   bench/speed/measure.sh ROUNDS
set -euo pipefail
cd "$(dirname "$0")/../.."
rounds=${1:-3}
tests=$(mktemp -d)
trap 'rm -rf "$tests"' EXIT

version() { (cd "$1" && go list -m -f '{{.Path}} {{.Version}}' "$2"); }

# run PACKAGE PATTERN FLAG... runs benchmarks. It builds each test binary only once.
run() {
  local package=$1 pattern=$2
  shift 2
  local program=$tests/${package//\//-}.test
  [ -e "$program" ] || (cd "$package" && go test -c -tags large -o "$program" .)
  (cd "$package" && "$program" -test.run '^$' -test.bench "$pattern" -test.timeout 20m "$@") | grep -v '^PASS$'
}

echo "go: $(go env GOVERSION)"
echo "note-1: x-PEER is our time divided by that of the peer in the same run, on $(getconf _NPROCESSORS_ONLN) cores." \
  'For Murmur2 it is the inverse. x-fifo compares the Kafka model with the FIFO model.' \
  "The peers are $(version . github.com/twmb/franz-go), $(version bench/peers github.com/maypok86/otter/v2)" \
  "and $(version bench/peers github.com/duckdb/duckdb-go-bindings)."
echo 'note-2: The target for simulate was set at commit 768712e, which had neither the exact maximum lag nor the peak' \
  'utilisation. No single bottleneck is left: the time is spread over ten passes through each batch of records.'
echo 'note-3: spread parses on all cores, but counts on one, in input order. Cache misses in counting are the' \
  'bottleneck, so more cores would widen the lead of DuckDB. For x-duckdb, DuckDB also sums bytes and keeps a tenant' \
  'per key, as spread does. For x-duckdb-count, it only counts.'
echo 'note-4: A single claim spends half its time on cache misses in a table of 34 MB. With one hot key,' \
  'both stores stay in the cache, and the keyed 128-bit fingerprint takes much of the time.'
echo 'note-5: Run "make speed" to repeat these measurements, and "make bench-scan" for those of scan.'

for _ in $(seq "$rounds"); do
  echo 'target: hashing a table of keys: x-franz-go-table >= 2.5; allocs/op <= 0'
  run partition 'Murmur2/bytes=16$'
  echo 'target: 10 M keys at 1 to 1000 partitions, one core: ns/key/count <= 0.4'
  run partition '^BenchmarkSweep$' -test.benchtime 1x -sweep-keys 10000000
  echo 'target: memory of one strategy, without the shared workload: B/key <= 24'
  run bench/sim 'Memory/strategy=key-hash' -test.benchtime 1x
  echo 'target: memory of one strategy, without the shared workload: B/key <= 40'
  run bench/sim 'Memory/strategy=two-choices' -test.benchtime 1x
  echo 'target: memory of counting keys of 23 bytes: B/key <= 90'
  run bench/traffic 'CounterMemory/1000000$' -test.benchtime 1x
  claims=$(run bench/peers/claims ClaimRatio -test.benchtime 2000000x -test.cpu 1)
  echo 'target: one claim among 1 M entries: x-otter <= 0.35; B/entry <= 36; allocs/op <= 0'
  grep -E '^pkg:|/miss' <<< "$claims"
  echo 'target: one claim among 1 M entries: x-otter <= 0.35'
  grep -F -v /miss <<< "$claims"
done

echo 'target: CPU time for 50 M records, 1 M keys and 64 partitions: x-768712e <= 0.5; x-fifo <= 2'
run bench/speed Simulate -test.benchtime 1x -test.count "$rounds"
echo 'target: wall time for 10 M rows with 1 M keys: x-duckdb <= 1.5; x-duckdb-count <= 1.5'
run bench/peers 'Spread/format=(csv|parquet)' -test.benchtime 1x -test.count "$rounds"
echo 'target: wall time for 10 M rows with 1 M keys: x-duckdb <= 2; x-duckdb-count <= 2'
run bench/peers 'Spread/format=ndjson' -test.benchtime 1x -test.count "$rounds"
echo 'target:'
run bench/speed Growth -test.benchtime 1x -test.count "$rounds"
