# Runs every step at its full size once a week: all models, all mutations, fault injection, coverage, the comparison of
# the API, and an upgrade.
name: all

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

env:
  CARGO_TERM_COLOR: always

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          # The steps `examples`, `api` and `upgrade` read the previous release.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - name: Install the programs that the steps need
        run: |
          rustup component add llvm-tools
          cargo xtask install
      - name: Run all steps
        run: cargo xtask test --all
      - name: Keep the list of functions that no test enters
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: coverage
          path: target/coverage/functions.txt

  fresh-seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/prepare
      # Each run of the workflow has its own id, and a repeated run keeps it.
      - name: Simulate servers and disks with seeds that have never run
        run: |
          first=$((GITHUB_RUN_ID * 10000))
          echo "5000 seeds from $first" | tee --append "$GITHUB_STEP_SUMMARY"
          cargo run --release --locked -- simulate-servers --seed "$first" --seeds 5000
          QUORATE_HISTORIES="$first,5000" cargo test --locked --package quorate-runtime --test runtime disks::histories
