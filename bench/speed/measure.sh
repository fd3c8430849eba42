#!/usr/bin/env bash
# Benchmarks the hot loops, and prints each target before its results.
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
  [ -e "$program" ] || (cd "$package" && go test -c -o "$program" .)
  (cd "$package" && "$program" -test.run '^$' -test.bench "$pattern" -test.timeout 20m "$@") | grep -v '^PASS$'
}

peers="$(version . github.com/twmb/franz-go), $(version . github.com/maypok86/otter/v2), $(version . gonum.org/v1/gonum)"
if command -v "$(go env CC)" > /dev/null; then
  peers="$peers, DuckDB by $(version bench/peers github.com/duckdb/duckdb-go-bindings)"
else
  duckdb=missing
  echo 'note: DuckDB is left out: it needs a C compiler'
fi
echo "go: $(go env GOVERSION)"
echo "processors: $(getconf _NPROCESSORS_ONLN)"
echo "note-peers: Peers: $peers. A metric named x-PEER is a ratio to that peer in the same run."
echo 'note-repeat: Run "make speed" to repeat these measurements.'

# Readers have no speed target, so they run before the first one is printed.
[ -n "${duckdb:-}" ] || run bench/peers 'ReadRatio/(csv|parquet)$/.*/1thread' -test.count "$rounds"

for _ in $(seq "$rounds"); do
  echo 'target: hash 16-byte keys, relative to franz-go: x-franz-go-table >= 2.5; allocs/op <= 0'
  run partition 'Murmur2/16$'
  echo 'target: 10 M keys at 1 to 1000 partitions, one core: ns/key/count <= 0.4'
  run partition '^BenchmarkSweep$' -test.benchtime 1x -sweep-keys 10000000
  echo 'target: sample a Zipf distribution of 1 M keys: ns/draw <= 10'
  run bench/workload 'Samplers/keys=1000000$/s=(0.99|1)$' -test.cpu 1
  echo 'target: sample record counts for 10 M keys: ns/key <= 60'
  run bench/workload 'Multinomial/zipf:1.05/records=1e.(09|12)' -test.cpu 1
  echo 'target: simulate records of 1 M keys on 64 partitions, one core: Mevents/cpu-s >= 25'
  run bench/sim 'Events/plain/constant' -test.cpu 1
  echo 'target: simulate with salted hot keys: Mevents/cpu-s >= 20'
  run bench/sim 'Events/salted-1$/constant' -test.cpu 1
  echo 'target: simulate with two choices: Mevents/cpu-s >= 12'
  run bench/sim 'Events/two-choices/constant' -test.cpu 1
  echo 'target: memory of a simulation by key hash: B/key <= 24'
  run bench/sim 'Memory/plain' -test.benchtime 1x
  echo 'target: memory of a simulation that splits keys: B/key <= 40'
  run bench/sim 'Memory/two-choices' -test.benchtime 1x
  echo 'target: memory of counting 1 M keys of 23 bytes: B/key <= 90'
  run bench/profile 'CounterMemory/1000000$' -test.benchtime 1x
  echo 'target: claim a message among 1 M, relative to otter: x-otter <= 0.35'
  run bench/consumer/dedup 'ClaimRatio' -test.benchtime 1x -test.cpu 1
  echo 'target: memory of a claim: B/entry <= 36; allocs/op <= 0'
  run bench/consumer/dedup 'Claim/store=hot/n=1e6/dup=10/keys=uniform/batch=1$' -test.cpu 1
done
