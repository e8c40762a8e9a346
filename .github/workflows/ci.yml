# `test` runs `.ci/run`, and skips no step. `macos` and `windows` run the commands of the README.
# `end-to-end` looks for a run in which the core harms a client.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

env:
  CARGO_TERM_COLOR: always

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # The step `examples` reads the previous release.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - name: Run the test command and the steps of CI
        run: bash .ci/run

  end-to-end:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/check
        with: { property: end-to-end, rounds: 7, budget: 20m }

  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - name: Install the Rust toolchain
        run: |
          rustup toolchain install 1.95 --profile minimal
          rustup override set 1.95
      - name: Check all targets
        run: cargo check --workspace --all-targets --locked
      - name: Run the test command
        run: cargo xtask test

  windows:
    runs-on: windows-latest
    timeout-minutes: 30
    steps:
      - name: Clone with the defaults of Git for Windows
        run: |
          git config --global core.symlinks false
          git config --global core.autocrlf true
      - uses: actions/checkout@v6
      - name: Install the Rust toolchain
        run: |
          rustup toolchain install 1.95 --profile minimal --no-self-update
          rustup override set 1.95
      - name: Check a failover
        run: cargo quorate check leader-change
      - name: Check the other features
        run: cargo quorate check shipped-small
