name: ci
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: .ci/run

  bench:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - name: run benchmarks on base and head in turn, to cancel drift
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
        run: |
          .ci/services
          git worktree add ../base "$BASE"
          for round in 1 2 3 4 5 6; do
            (cd ../base && go test -run '^$' -bench . -benchmem ./...) >> base.txt
            go test -run '^$' -bench . -benchmem ./... >> change.txt
          done
      - name: compare
        run: |
          {
            echo '## Benchmarks: base against this change'
            echo '```'
            go tool benchstat base.txt change.txt
            echo '```'
          } >> "$GITHUB_STEP_SUMMARY"
