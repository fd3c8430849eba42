#!/usr/bin/env bash
# Benchmarks the hot loops and whole commands against their peers, and prints each target before its results.
# "make speed" saves the output as bench.txt and renders it as README.md.
#
#   bench/speed/measure.sh ROUNDS
set -euo pipefail
cd "$(dirname "$0")/../.."
rounds=${1:-3}
tests=$(mktemp -d)
trap 'rm -rf "$tests"' EXIT

version() { (cd "$1" && go list -m -f '{{.Path}} {{.Version}}' "$2"); }

target() { echo "target:${1:+ $1}"; }

# comparable keeps only the ratios and the memory of each result. A time or a rate says more about the machine than
# about the code.
comparable() {
  awk '/^PASS$/ { next }
    !/^Benchmark/ { print; next }
    { line = $1 " " $2
      for (i = 3; i < NF; i += 2) if ($(i + 1) ~ /^x-|-ratio$|^B\/(key|entry)$|-MB$|^allocs/) line = line " " $i " " $(i + 1)
      print line }'
}

# run PACKAGE PATTERN BENCHTIME FLAG... runs benchmarks. It builds each test binary only once.
run() {
  local package=$1 pattern=$2 benchtime=$3
  shift 3
  local program=$tests/${package//\//-}.test
  [ -e "$program" ] || (cd "$package" && go test -c -tags large,kafka -o "$program" .)
  (cd "$package" && "$program" -test.run '^$' -test.bench "$pattern" -test.benchtime "$benchtime" \
    -test.count "$rounds" -test.timeout 20m "$@") | comparable
}

echo "go: $(go env GOVERSION)"
echo "note-1: x-PEER is our time divided by that of the peer in the same run, on $(getconf _NPROCESSORS_ONLN) cores." \
  'A rate-ratio is the inverse, so more is better.' \
  "The peers are $(version bench/peers github.com/duckdb/duckdb-go-bindings)," \
  "$(version . github.com/twmb/franz-go) and $(version bench/peers github.com/maypok86/otter/v2)."
echo 'note-2: For x-duckdb, DuckDB also sums bytes and keeps a tenant per key. For x-duckdb-count, it reads only the' \
  'key column, while spread still reads all three.'
echo 'note-3: Spread misses because the library parsers take a third to a half of its time for text, and cache' \
  'misses in the key table take a third for Parquet. All cores parse rows and look up keys, but one adds the' \
  'counts, so many cores would widen the gap. With tenants=random, that core also counts each pair of a key and a' \
  'tenant.'
echo 'note-4: Threads with Redis miss most if the handler always takes exactly 10 ms. All 64 threads then call Redis at' \
  'once, and wait for the cores that they share with Redis and Kafka.'
echo 'note-5: A single claim spends half its time on cache misses in a table of 34 MB. With one hot key, both stores' \
  'stay in the cache, and the keyed 128-bit fingerprint takes much of the time.'
echo 'note-6: KafkaScan compares scan with a bare franz-go consumer, for values of two sizes. KafkaWatch divides the' \
  'time until the first figures of lag by that of kafka-consumer-groups.sh.'
echo 'note-7: Run "make speed" to repeat these measurements.'

target '10 M rows with 1 M keys: x-duckdb <= 1.3; x-duckdb-count <= 1.3'
run bench/peers 'Spread/format=csv' 3x
run bench/peers 'Spread/tenants' 1x
target '10 M rows with 1 M keys: x-duckdb <= 1.5; x-duckdb-count <= 1.5'
run bench/peers 'Spread/format=(parquet|ndjson)' 3x

target 'the consumer loop, against hand-written code with one call per record or poll: rate-ratio >= 0.5'
run bench/consumer 'Kafka/^(PostgresBatch|Postgres|Redis)$' 1x
target '64 threads on one partition and a 10 ms handler, against the ideal 6,400/s: rate-ratio >= 0.85'
run bench/consumer 'Kafka/Threads' 1x

target 'overflow partitioner, against the table partitioner: x-table <= 2; allocs/op <= 0; total-MB <= 16'
run partition/deploy 'Overflow$' 1s

target 'isolation in place, against the table partitioner: x-table <= 1.5; allocs/op <= 0'
run partition/deploy 'Isolation$' 1s

target 'a review of 1 M keys, with all remedies: peak-MB <= 600'
run bench/speed PlanMemory 1x
target 'a description of 5 M keys, against a file of 1 M, with 10% for noise: x-file <= 1.1; x-file-memory <= 1.1'
run bench/speed 'Description$' 1x
target 'simulate with 8 strategies at 3 counts and 1 M keys, against 24 runs: x-single-runs <= 1; peak-MB <= 600'
run bench/speed 'Comparison$' 1x

target 'hashing a table of keys, against franz-go: rate-ratio >= 2.5; allocs/op <= 0'
run partition 'Murmur2/bytes=16$' 1s
target 'memory of one strategy, without the shared workload: B/key <= 24'
run bench/sim 'Memory/strategy=key-hash' 1x
target 'memory of one strategy, without the shared workload: B/key <= 40'
run bench/sim 'Memory/strategy=two-choices' 1x
target 'memory of counting keys of 23 bytes: B/key <= 90'
run bench/traffic 'CounterMemory/1000000$' 1x
target 'one claim among 1 M entries: x-otter <= 0.35; B/entry <= 36; allocs/op <= 0'
run bench/peers/claims ClaimRatio 2000000x -test.cpu 1

target ''
run cmd/keyspread/internal/kafka/scan 'KafkaScan|KafkaWatch' 2x
