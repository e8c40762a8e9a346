name: quorate
description: Checks a change of the protocol exhaustively, within a time budget
inputs:
  budget:
    description: Time for all checks, like 10m
    default: 10m
  property:
    description: Whether to check that the core is still Raft (all), or only that no client is harmed (end-to-end)
    default: all
  rounds:
    description: With end-to-end, the number of rounds that must all run within the budget; 7 if it is empty, unless incomplete is allow
    default: ""
  exhaust:
    description: With end-to-end, whether small-cluster and each pair of features on three servers are searched to the end after the rounds (true), as by cargo gate
    default: "false"
  incomplete:
    description: Whether checks that do not fit into the budget fail the job (fail) or are warnings (allow); with rounds or exhaust they always fail it
    default: fail
  artifact:
    description: Name of the artifact with the counterexample; each job of a run needs its own
    default: counterexample
  directory:
    description: Directory of the checkout
    default: .
outputs:
  junit:
    description: File with the results as JUnit XML
    value: ${{ steps.check.outputs.junit }}
runs:
  using: composite
  steps:
    - name: Install the Rust toolchain
      shell: bash
      working-directory: ${{ inputs.directory }}
      run: |
        rustup toolchain install 1.100 --profile minimal
        rustup override set 1.100
    - name: Restore the build
      id: cache
      uses: actions/cache/restore@v5
      with:
        path: |
          ~/.cargo/registry
          ${{ inputs.directory }}/target/release
        key: quorate-${{ inputs.property }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles(format('{0}/Cargo.*', inputs.directory)) }}
    - name: Build
      shell: bash
      working-directory: ${{ inputs.directory }}
      env:
        PROPERTY: ${{ inputs.property }}
      run: |
        # cargo compares times, and another job may have saved its build after this checkout.
        find src models proofs -type f -exec touch {} +
        case "$PROPERTY" in
          all) cargo build --release --locked --bin quorate ;;
          # These checks need no servers.
          end-to-end) cargo build --release --locked --bin quorate --no-default-features ;;
          *) echo "::error::property: expected all or end-to-end"; exit 64 ;;
        esac
    # The build is saved before the check, because a job that finds a violation fails.
    - name: Save the build
      if: ${{ steps.cache.outputs.cache-hit != 'true' }}
      uses: actions/cache/save@v5
      with:
        path: |
          ~/.cargo/registry
          ${{ inputs.directory }}/target/release
        key: ${{ steps.cache.outputs.cache-primary-key }}
    - name: Check
      id: check
      shell: bash
      working-directory: ${{ inputs.directory }}
      env:
        BUDGET: ${{ inputs.budget }}
        PROPERTY: ${{ inputs.property }}
        ROUNDS: ${{ inputs.rounds }}
        EXHAUST: ${{ inputs.exhaust }}
        INCOMPLETE: ${{ inputs.incomplete }}
        JUNIT: ${{ runner.temp }}/quorate.xml
        PAGE: ${{ runner.temp }}/counterexample.html
      run: |
        echo "junit=$JUNIT" >> "$GITHUB_OUTPUT"
        options=(--budget "$BUDGET" --junit "$JUNIT" --html "$PAGE")
        if [ "$PROPERTY" != all ]; then options+=(--property "$PROPERTY"); fi
        case "$EXHAUST" in
          true) options+=(--exhaust); ROUNDS=${ROUNDS:-7} ;;
          false) ;;
          *) echo "::error::exhaust: expected true or false"; exit 64 ;;
        esac
        if [ -n "$ROUNDS" ]; then
          options+=(--rounds "$ROUNDS")
        elif [ "$INCOMPLETE" = allow ]; then
          options+=(--allow-timeout)
        elif [ "$PROPERTY" = end-to-end ]; then
          # Without a number of rounds, the search only ends with its budget.
          options+=(--rounds 7)
        fi
        status=0
        target/release/quorate ci "${options[@]}" || status=$?
        if [ -f "$PAGE" ]; then echo "page=$PAGE" >> "$GITHUB_OUTPUT"; fi
        exit "$status"
    - name: Attach the counterexample
      id: page
      if: ${{ !cancelled() && steps.check.outputs.page }}
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}
        path: ${{ steps.check.outputs.page }}
    - name: Link the counterexample
      if: ${{ !cancelled() && steps.page.outputs.artifact-url }}
      shell: bash
      env:
        URL: ${{ steps.page.outputs.artifact-url }}
      run: echo "[The counterexample, step by step]($URL)" >> "$GITHUB_STEP_SUMMARY"
