#!/usr/bin/env bash
# Runs the benchmarks in gate.txt on one or more source trees, and writes the results of each tree to a file.
#
#   bench/speed/gate.sh ROUNDS TREE OUTPUT [TREE OUTPUT]...
#
# The trees take turns on each benchmark, in runs that are short enough to see the same load on the machine.
# Functions are aligned to cache lines. Otherwise an unchanged loop can take twice the time when other code moves it.
set -euo pipefail
list=$(dirname "$0")/gate.txt
rounds=$1
shift
binaries=$(mktemp -d)
trap 'rm -rf "$binaries"' EXIT

trees=()
outputs=()
while [ $# -gt 0 ]; do
  for package in $(sed -n 's/^pkg: //p' "$list"); do
    if go list -C "$1" "$package" > /dev/null; then # An older tree may lack a package.
      go test -C "$1" -ldflags=-funcalign=64 -c -o "$binaries/${#trees[@]}/$package.test" "$package"
    fi
  done
  : > "$2"
  trees+=("${#trees[@]}")
  outputs+=("$2")
  shift 2
done

for ((round = 0; round < rounds; round++)); do
  while read -r name value _; do
    case $name in
    pkg:) package=$value ;;
    Benchmark*)
      for turn in "${trees[@]}"; do
        tree=$(((turn + round) % ${#trees[@]})) # No tree is always first.
        binary=$binaries/$tree/$package.test
        [ -e "$binary" ] || continue
        "$binary" -test.run '^$' -test.bench "^${name//\//\$/^}\$" -test.benchtime "${value}x" -test.benchmem \
          -test.cpu 1 -test.timeout 1m < /dev/null >> "${outputs[tree]}" || { tail -n 30 "${outputs[tree]}" >&2; exit 1; }
      done
      ;;
    esac
  done < "$list"
done
