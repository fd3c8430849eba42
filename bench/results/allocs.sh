#!/usr/bin/env bash
# Runs each benchmark in allocs.txt once, and prints the results. The iterations come from that file, and not from the
# clock, because allocs/op includes rare allocations that are divided by the iterations.
set -euo pipefail
binary=$(mktemp)
trap 'rm -f "$binary"' EXIT

while read -r name value _; do
  case $name in
  pkg:) go test -c -vet=off -o "$binary" "$value" ;;
  Benchmark*)
    "$binary" -test.run '^$' -test.bench "^${name//\//\$/^}\$" -test.benchtime "${value}x" -test.benchmem -test.cpu 1 \
      < /dev/null
    ;;
  esac
done < "$(dirname "$0")/allocs.txt"
