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

target() { echo "target:${1:+ $1}"; }

# run PACKAGE PATTERN BENCHTIME FLAG... runs benchmarks. It builds each test binary only once.
run() {
  local package=$1 pattern=$2 benchtime=$3
  shift 3
  local program=$tests/${package//\//-}.test
  [ -e "$program" ] || (cd "$package" && go test -c -tags large,kafka -o "$program" .)
  (cd "$package" && "$program" -test.run '^$' -test.bench "$pattern" -test.benchtime "$benchtime" \
    -test.count "$rounds" -test.timeout 20m "$@") | grep -v '^PASS$'
}

echo "go: $(go env GOVERSION)"
echo "note-1: x-PEER is our time divided by that of the peer in the same run, on $(getconf _NPROCESSORS_ONLN) cores." \
  'A rate-ratio is the inverse, so more is better.' \
  "The peers are $(version bench/peers github.com/duckdb/duckdb-go-bindings)," \
  "$(version . github.com/twmb/franz-go) and $(version bench/peers github.com/maypok86/otter/v2)." \
  'The baseline is commit 1ac0e40, at which the targets were set.'
echo 'note-2: Time grows in proportion to the records, and memory does not. Each distinct key adds about 80 bytes to' \
  'spread, 60 to simulate and 300 to plan. Ten times the keys take up to three times as long in spread and' \
  'simulate, and the time of plan follows the keys. The partition count hardly matters.'
echo 'note-3: For x-duckdb, DuckDB also sums bytes and keeps a tenant per key. For x-duckdb-count, it reads only the' \
  'key column, while spread still reads all three.'
echo 'note-4: Spread misses because the library parsers take a third to a half of its time for text, and cache' \
  'misses in the key table take a third for Parquet. All cores parse rows and look up keys, but one adds the' \
  'counts, so many cores would widen the gap. With tenants=random, that core also counts each pair of a key and a' \
  'tenant.'
echo 'note-5: Threads with Redis miss if the handler always takes exactly 10 ms. All 64 threads then call Redis at' \
  'once, and wait for the cores that they share with Redis and Kafka.'
echo 'note-6: Scan has taken between 1.03 and 1.13 times the baseline in three series. The cause is not known.'
echo 'note-7: The target of Sweep is a time and not a ratio. It was set on an AMD EPYC, which took 0.27 ns.'
echo 'note-8: A single claim spends half its time on cache misses in a table of 34 MB. With one hot key, both stores' \
  'stay in the cache, and the keyed 128-bit fingerprint takes much of the time.'
echo 'note-9: Run "make speed" to repeat these measurements.'

target '10 M rows with 1 M keys: x-duckdb <= 1.3; x-duckdb-count <= 1.3'
run bench/peers 'Spread/format=csv' 3x
target '10 M rows with 1 M keys: x-duckdb <= 1.5; x-duckdb-count <= 1.5'
run bench/peers 'Spread/format=(parquet|ndjson)' 3x

target 'ExactlyOnceBatch, against one SQL statement per poll: rate-ratio >= 0.5'
run bench/consumer 'Kafka/PostgresBatch' 1x
target 'ExactlyOnce, including the statement of the handler: round-trips/record <= 3'
run bench/consumer 'Kafka/Postgres$' 1x
target '64 threads on one partition and a 10 ms handler, against the ideal 6,400/s: rate-ratio >= 0.85'
run bench/consumer 'Kafka/Threads' 1x

target 'overflow partitioner, against the table partitioner: x-table <= 2; allocs/op <= 0; total-MB <= 16'
run partition/deploy 'Overflow$' 1s

target '1 M keys, all remedies and the HTML page: x-baseline <= 2; peak-MB <= 600'
run bench/speed 'Baseline/plan' 1x
target 'a description of 5 M keys, against a file of 1 M, with 10% for noise: x-file <= 1.1; x-file-memory <= 1.1'
run bench/speed 'Description$' 1x
target 'no slower, with 5% for noise: x-baseline <= 1.05'
run bench/speed 'Baseline/(simulate|scan)' 3x
run bench/speed 'Baseline/(murmur2|claim)' 20x

target '10 M keys at 1 to 1000 partitions, one core: ns/key/count <= 0.4'
run partition '^BenchmarkSweep$' 1x -sweep-keys 10000000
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
run bench/peers 'Spread/tenants' 1x
run bench/consumer 'Kafka/Redis' 1x
run cmd/keyspread/internal/kafka/scan KafkaScan 2x
run bench/speed Growth 1x
