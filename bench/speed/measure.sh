#!/usr/bin/env bash
# Times the loops that decide how long keyspread takes, each beside a peer in the same
# run where there is one, and prints what go test prints, with what each should reach in
# front. make speed keeps it in bench.txt and renders it.
#
#   bench/speed/measure.sh ROUNDS
set -euo pipefail
cd "$(dirname "$0")/../.."
rounds=${1:-3}
tests=$(mktemp -d)
trap 'rm -rf "$tests"' EXIT

version() { (cd "$1" && go list -m -f '{{.Path}} {{.Version}}' "$2"); }

# run PACKAGE PATTERN FLAG…: benchmarks of a package, whose test program is built once.
run() {
  local package=$1 pattern=$2
  shift 2
  local program=$tests/${package//\//-}.test
  [ -e "$program" ] || (cd "$package" && go test -c -o "$program" .)
  (cd "$package" && "$program" -test.run '^$' -test.bench "$pattern" -test.timeout 20m "$@") | grep -v '^PASS$'
}

# profile PACKAGE PATTERN TIMES FUNCTION: a note on where a benchmark spends the time that
# it is in a function. Preemption is off, since on a busy machine samples fall on it.
profile() {
  GODEBUG=asyncpreemptoff=1 run "$1" "$2" -test.cpu 1 -test.benchtime "$3" -test.cpuprofile "$tests/cpu.prof" > /dev/null
  go tool pprof -top -nodecount=8 -relative_percentages -focus "$4" "$tests/cpu.prof" 2> /dev/null |
    awk -v what="$(tr -d '[]$' <<< "$2")" '$2 ~ /^[0-9.]+%$/ && $6 != "" { gsub(/[^ ]*\//, "", $6); list = list ", " int($2 + 0.5) " % " $6 }
      END { key = tolower(what); gsub(/[^a-z0-9]+/, "-", key); print "note-" key ": profile of " what ": " substr(list, 3) }'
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
[ ! -r /proc/loadavg ] || echo "load: $(cut -d' ' -f1 /proc/loadavg) programs ran at once when it began"
echo "peers: $peers"
echo "repeat: make speed"
cat << 'END'
note-keys: each record looks some of a million keys up at random, workload.Alias.At in 8 MB: where other programs use the caches, too, it waits for memory, and figures are lower than on an idle machine
note-memory: B/key is what each strategy holds; names and weights of the keys, B/key-known, are held once for all; of those that split keys 24 B are for their order, 16 B more for neighbours of those that lose it, and 2 B for two choices
note-claims: why a single claim takes what it does is told, with its profile, in bench/consumer/dedup/claim_bench_test.go
END
profile bench/sim 'Events/plain/constant' 3000x startEvents
profile bench/sim 'Events/salted-1$/constant' 3000x startEvents
profile bench/sim 'Events/two-choices/constant' 3000x startEvents
profile bench/workload 'Samplers/keys=1000000$/s=1$' 3000x 'aliasFiller.fill'
profile bench/workload 'Multinomial/zipf:1.05/records=1e[+]09' 2x 'workload[.]multinomial'

# Readers have no speed target, so they run before the first one is printed.
[ -n "${duckdb:-}" ] || run bench/peers 'ReadRatio/(csv|parquet)$/.*/1thread' -test.count "$rounds"

for _ in $(seq "$rounds"); do
  echo 'reach: hash 16-byte keys, beside franz-go: x-franz-go-table >= 2.5; allocs/op <= 0'
  run partition 'Murmur2/16$'
  echo 'reach: 10 M keys at 1 to 1000 partitions, one core: ns/key/count <= 0.4'
  run partition '^BenchmarkSweep$' -test.benchtime 1x -sweep-keys 10000000
  echo 'reach: draw one of 1 M keys by Zipf: ns/draw <= 10'
  run bench/workload 'Samplers/keys=1000000$/s=(0.99|1)$' -test.cpu 1
  echo 'reach: counts of 10 M keys without events, any number of records: ns/key <= 60'
  run bench/workload 'Multinomial/zipf:1.05/records=1e.(09|12)' -test.cpu 1
  echo 'reach: simulate records of 1 M keys on 64 partitions, one core: Mevents/cpu-s >= 25'
  run bench/sim 'Events/plain/constant' -test.cpu 1
  echo 'reach: the same, hot keys salted: Mevents/cpu-s >= 20'
  run bench/sim 'Events/salted-1$/constant' -test.cpu 1
  echo 'reach: the same, two choices: Mevents/cpu-s >= 12'
  run bench/sim 'Events/two-choices/constant' -test.cpu 1
  echo 'reach: memory of a simulation by key hash: B/key <= 24'
  run bench/sim 'Memory/plain' -test.benchtime 1x
  echo 'reach: memory of one that splits keys: B/key <= 40'
  run bench/sim 'Memory/two-choices' -test.benchtime 1x
  echo 'reach: memory of counting 1 M keys of 23 bytes: B/key <= 90'
  run bench/profile 'CounterMemory/1000000$' -test.benchtime 1x
  echo 'reach: claim a message among 1 M, beside otter: x-otter <= 0.35'
  run bench/consumer/dedup 'ClaimRatio' -test.benchtime 1x -test.cpu 1
  echo 'reach: memory of a claim: B/entry <= 36; allocs/op <= 0'
  run bench/consumer/dedup 'Claim/store=hot/n=1e6/dup=10/keys=uniform/batch=1$' -test.cpu 1
done
