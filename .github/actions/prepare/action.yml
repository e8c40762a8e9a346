name: prepare
description: Prepares a hosted Ubuntu runner for all steps of `cargo xtask test`
runs:
  using: composite
  steps:
    # With the target for WebAssembly, the step `standalone` runs, too.
    - name: Install the Rust toolchain
      shell: bash
      run: |
        rustup toolchain install 1.100 --profile minimal --component rustfmt,clippy --target wasm32-wasip1
        rustup override set 1.100
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    # Steps such as `small-disk` and `machines` mount file systems and create networks in a user namespace.
    - name: Allow user namespaces
      shell: bash
      run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
