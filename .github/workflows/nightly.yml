name: nightly
on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make test-random
      - run: make fuzz FUZZTIME=2m
      - name: keep the failing inputs
        uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failing-inputs
          path: |
            **/testdata/fuzz
            **/testdata/rapid

  scale:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test-nightly, race-nightly]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The test of an upgrade builds an old revision.
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: .ci/run ${{ matrix.target }}

  platforms:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 17
      - run: make test-platforms
      - run: make test-release
      - run: make test-image VERSION=v0.0.0-test
