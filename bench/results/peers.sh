#!/usr/bin/env bash
# Benchmarks the hot loops and whole commands against their peers. "make speed" saves the output as peers.txt, from which
# TestResultsPage writes the last two tables of details.md.
#
#   bench/results/peers.sh ROUNDS
set -euo pipefail
cd "$(dirname "$0")/../.."
rounds=${1:-3}
tests=$(mktemp -d)
trap 'rm -rf "$tests"' EXIT

version() { (cd "$1" && go list -m -f '{{.Path}} {{.Version}}' "$2"); }

# describe WORK UNIT=LABEL... names the work of the following benchmarks, and the metrics that the page shows. The label
# of a ratio is its peer.
describe() {
  local IFS=';'
  printf 'work: %s\nshown: %s\n' "$1" "${*:2}"
}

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

echo "versions: $(go env GOVERSION), $(version . github.com/twmb/franz-go)," \
  "$(version bench/results/peers github.com/maypok86/otter/v2) and $(version bench/results/peers github.com/duckdb/duckdb-go-bindings)"

describe 'one claim in memory, among 1 M entries' x-otter=otter
run bench/results/peers/claims ClaimRatio 2000000x -test.cpu 1
describe 'murmur2 of one key' x-franz-go=franz-go
run partition 'Murmur2/bytes=16$' 1s
describe 'murmur2 on a table of keys' x-franz-go=franz-go
run partition 'BulkHash/bytes=16$' 1s
describe 'the overflow partitioner' 'x-table=our table partitioner' 'total-MB=in all'
run partition/deploy 'Overflow$' 1s
describe 'the partitioner for isolation' 'x-table=our table partitioner'
run partition/deploy 'Isolation$' 1s

describe 'spread, for 10 M rows with 1 M keys' x-duckdb=DuckDB 'x-duckdb-count=DuckDB, keys only'
run bench/results/peers 'Spread/format=(csv|parquet|ndjson)' 3x
run bench/results/peers 'Spread/tenants' 1x
describe 'spread, for 10 M rows with the key {a}:{b%8}' 'x-joined=the key a+b'
run bench/results 'KeyTemplate$' 3x

describe 'the consumer loop' 'rate-ratio=hand-written code'
run bench/consumer 'Kafka/^(PostgresBatch|Postgres|Redis)$' 1x
describe '64 threads with a handler of 10 ms' 'rate-ratio=the ideal of 6,400/s'
run bench/consumer 'Kafka/Threads' 1x
describe 'scan, by the size of the values' 'rate-ratio=a bare franz-go consumer'
run cmd/keyspread/internal/kafka/scan KafkaScan 2x
describe 'lag, until its first figures' time-ratio=kafka-consumer-groups.sh
run cmd/keyspread/internal/kafka/scan KafkaWatch 2x

describe 'a review of 1 M keys, with all options' 'peak-MB=at the peak'
run bench/results PlanMemory 1x
describe 'a review of 5 M described keys' 'x-file=a file of 1 M keys'
run bench/results 'Description$' 1x
describe 'a plan for records that take a minute' 'x-fast=the same request 1,000 times faster'
run bench/results 'SlowRecords/request=100-partitions' 1x
describe 'simulate, for 8 strategies, 3 counts and 1 M keys' 'x-single-runs=24 single runs' 'peak-MB=at the peak'
run bench/results 'Comparison$' 1x
describe 'one simulated strategy, without the workload' 'B/key=per key'
run bench/internal/engine 'Memory/strategy=(key-hash|two-choices)' 1x
describe 'counting keys of 23 bytes' 'B/key=per key'
run bench/traffic 'CounterMemory/1000000$' 1x
