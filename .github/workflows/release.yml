# Publishes a release for each tag like v0.1.0. CONTRIBUTING.md lists the steps before the tag.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  CARGO_TERM_COLOR: always

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          # The test of upgrades builds the previous release.
          fetch-depth: 0
      - &toolchain
        name: Install the Rust toolchain
        run: |
          rustup toolchain install 1.95 --profile minimal
          rustup override set 1.95
      - name: Compare the tag with the version and the changelog
        run: cargo xtask notes "$GITHUB_REF_NAME"
      - name: Install from the packages
        run: cargo xtask package
      - name: Upgrade from the previous release, and downgrade to it
        run: cargo xtask upgrade

  # The oldest Linux runners make programs that also run with older C libraries. The command sets up the allocator of glibc, so it is
  # not linked with musl.
  archive:
    needs: check
    strategy:
      matrix:
        runner: [ubuntu-22.04, ubuntu-22.04-arm, macos-15-intel, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - *toolchain
      - name: Make the archive
        run: cargo xtask archive
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: target/archive/*.tar.gz
          if-no-files-found: error

  # The environment "release" holds the secret CARGO_REGISTRY_TOKEN, and can require an approval.
  crates:
    needs: archive
    runs-on: ubuntu-latest
    timeout-minutes: 60
    environment: release
    steps:
      - uses: actions/checkout@v4
      - *toolchain
      - name: Publish each crate after its dependencies
        run: cargo publish --workspace --locked
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}

  release:
    needs: archive
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - *toolchain
      - uses: actions/download-artifact@v4
        with:
          path: archives
          merge-multiple: true
      - name: Create the release
        run: |
          cargo xtask notes "$GITHUB_REF_NAME" > notes.md
          cd archives
          sha256sum -- *.tar.gz > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file ../notes.md -- *.tar.gz SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
