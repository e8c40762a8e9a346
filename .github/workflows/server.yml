# The steps of `.ci/run` that need the full server. `server` passes if all jobs of `tiers` do. `macos` runs the test command.
# A fork that has no use for the server deletes this file. It keeps the folders of the server, which cargo needs.
name: server

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A push to a pull request cancels its earlier run. Each commit on main has its own group, because GitHub also cancels
# a run that waits in a group.
concurrency:
  group: server-${{ github.event_name == 'pull_request' && github.ref || github.sha }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  CARGO_TERM_COLOR: always

jobs:
  tiers:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      # A test in tests/xtask/src/steps.rs requires that each step is in one job.
      matrix:
        include:
          # `without-proc` reuses the build of the test command.
          - name: test command with the server
            first-tier: true
            second-tier: [without-proc]
          - name: clients and embedding
            second-tier: [servers, examples, job-queue, seeds, small-disk, machines, redis, redis-tools, redis-py,
              ioredis, transcripts, alerts, installation]
    env:
      CARGO_INCREMENTAL: 0
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # The step `examples` reads the previous release.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - name: Run the test command
        if: matrix.first-tier
        run: cargo xtask test
      - name: Install the programs that the steps need
        run: cargo xtask install --ci ${{ join(matrix.second-tier, ' ') }}
      - name: Run the steps
        run: cargo xtask test --ci ${{ join(matrix.second-tier, ' ') }}

  # One result for branch protection. It runs after a failure too, because a skipped job counts as passed.
  server:
    needs: [tiers]
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: for result in $RESULTS; do test "$result" = success || exit 1; done
        env:
          RESULTS: ${{ join(needs.*.result, ' ') }}

  macos:
    name: macos with the server
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - name: Install the Rust toolchain
        run: |
          rustup toolchain install 1.100 --profile minimal
          rustup override set 1.100
      - name: Check all targets
        run: cargo check --workspace --all-targets --locked
      - name: Run the test command
        run: cargo xtask test
