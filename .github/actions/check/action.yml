name: quorate
description: Judges a change of the protocol with the gate, or checks that it is still Raft
inputs:
  budget:
    description: Time for all checks, like 45m; by default 30m for the gate, and 10m for all checks or if incomplete is allow
    default: ""
  property:
    description: Whether to run the gate (end-to-end), or to check that the core is still Raft (all); by default end-to-end, unless incomplete is allow
    default: ""
  rounds:
    description: With end-to-end, the number of rounds that must all run within the budget; by default 7, unless incomplete is allow
    default: ""
  exhaust:
    description: With end-to-end, whether small-cluster, each pair of features on three servers and each feature on four are searched to the end (true or false); by default true, unless incomplete is allow
    default: ""
  leave-out:
    description: With end-to-end, the features and assumptions that a variant gives up on purpose, like change,two-changes
    default: ""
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
    - name: Choose the command
      id: choice
      shell: bash
      env:
        BUDGET: ${{ inputs.budget }}
        PROPERTY: ${{ inputs.property }}
        ROUNDS: ${{ inputs.rounds }}
        EXHAUST: ${{ inputs.exhaust }}
        LEAVE_OUT: ${{ inputs.leave-out }}
        INCOMPLETE: ${{ inputs.incomplete }}
      run: |
        refuse() { echo "::error::$1"; exit 64; }
        if [ "$INCOMPLETE" = allow ]; then
          PROPERTY=${PROPERTY:-all}
          EXHAUST=${EXHAUST:-false}
        fi
        case "$EXHAUST" in
          "" | true | false) ;;
          *) refuse "exhaust: expected true or false" ;;
        esac

        options=()
        case "${PROPERTY:-end-to-end}" in
          all)
            command=ci
            if [ -n "$ROUNDS$LEAVE_OUT" ] || [ "$EXHAUST" = true ]; then
              refuse "rounds, exhaust and leave-out belong to the gate; set property: end-to-end"
            fi
            if [ "$INCOMPLETE" = allow ]; then options+=(--allow-timeout); fi
            ;;
          end-to-end)
            command=gate
            if [ -n "$LEAVE_OUT" ]; then options+=(--leave-out "${LEAVE_OUT//[[:space:]]/}"); fi
            if [ "$EXHAUST" = false ]; then options+=(--no-exhaust); fi
            if [ -n "$ROUNDS" ]; then
              options+=(--rounds "$ROUNDS")
            elif [ "$INCOMPLETE" = allow ] && [ "$EXHAUST" = false ]; then
              # These rounds end only with the budget.
              options+=(--longer --allow-timeout)
              BUDGET=${BUDGET:-10m}
            fi
            ;;
          *) refuse "property: expected all or end-to-end" ;;
        esac
        if [ -n "$BUDGET" ]; then options+=(--budget "$BUDGET"); fi

        echo "command=$command" >> "$GITHUB_OUTPUT"
        # The step `Check` reads one option or value from each line.
        for word in "${options[@]}"; do echo "$word"; done > "$RUNNER_TEMP/quorate-options"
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
        key: quorate-${{ steps.choice.outputs.command }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles(format('{0}/Cargo.*', inputs.directory)) }}
    - name: Build
      shell: bash
      working-directory: ${{ inputs.directory }}
      env:
        COMMAND: ${{ steps.choice.outputs.command }}
      run: |
        # cargo compares times, and another job may have saved its build after this checkout.
        find src models proofs -type f -exec touch {} +
        case "$COMMAND" in
          ci) cargo build --release --locked --bin quorate ;;
          # The gate needs no servers.
          gate) cargo build --release --locked --bin quorate --no-default-features ;;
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
        COMMAND: ${{ steps.choice.outputs.command }}
        JUNIT: ${{ runner.temp }}/quorate.xml
        PAGE: ${{ runner.temp }}/counterexample.html
      run: |
        echo "junit=$JUNIT" >> "$GITHUB_OUTPUT"
        options=(--junit "$JUNIT" --html "$PAGE")
        while IFS= read -r word; do options+=("$word"); done < "$RUNNER_TEMP/quorate-options"
        status=0
        target/release/quorate "$COMMAND" "${options[@]}" || status=$?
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
