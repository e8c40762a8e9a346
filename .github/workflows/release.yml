# Publishes a release for each tag like v0.4.0. tests/README.md lists the steps before the tag.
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
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # The test of upgrades builds earlier releases.
          fetch-depth: 0
      # The step `upgrade` mounts a file system in a user namespace.
      - uses: ./.github/actions/prepare
      - name: Compare the tag with the version and the changelog
        run: cargo xtask notes "$GITHUB_REF_NAME"
      - name: Install from the packages
        run: cargo xtask package
      - name: Compare the API with the previous release, upgrade from it, and downgrade to it
        run: cargo xtask test api upgrade

  # A container with an old glibc makes programs that also run on older systems. The command sets up the allocator of glibc, so it is
  # not linked with musl.
  archive:
    needs: check
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, container: "buildpack-deps:jammy" }
          - { runner: ubuntu-24.04-arm, container: "buildpack-deps:jammy" }
          - { runner: macos-15-intel, container: "" }
          - { runner: macos-15, container: "" }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - name: Install rustup in the container
        if: matrix.container != ''
        run: |
          curl --proto '=https' --tlsv1.2 --silent --show-error --fail https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
      - &toolchain
        name: Install the Rust toolchain
        run: |
          rustup toolchain install 1.100 --profile minimal
          rustup override set 1.100
      - name: Make the archive
        run: cargo xtask archive
      - uses: actions/upload-artifact@v7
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
      - uses: actions/checkout@v6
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
      - uses: actions/checkout@v6
      - *toolchain
      - uses: actions/download-artifact@v8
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
