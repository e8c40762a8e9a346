name: quorate
description: Checks a change of the protocol exhaustively, within a time budget
inputs:
  budget:
    description: Time for all checks, like 10m
    default: 10m
  incomplete:
    description: Whether checks that do not fit into the budget are allowed (allow) or fail the job (fail)
    default: allow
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
        rustup toolchain install 1.95 --profile minimal
        rustup override set 1.95
    - name: Check
      id: check
      shell: bash
      working-directory: ${{ inputs.directory }}
      env:
        BUDGET: ${{ inputs.budget }}
        INCOMPLETE: ${{ inputs.incomplete }}
        JUNIT: ${{ runner.temp }}/quorate.xml
        PAGE: ${{ runner.temp }}/counterexample.html
      run: |
        echo "junit=$JUNIT" >> "$GITHUB_OUTPUT"
        cargo build --release --locked --bin quorate
        status=0
        target/release/quorate ci --budget "$BUDGET" --junit "$JUNIT" --html "$PAGE" || status=$?
        if [ -f "$PAGE" ]; then echo "page=$PAGE" >> "$GITHUB_OUTPUT"; fi
        # Exit code 2: some checks have passed, and the others did not fit into the budget.
        if [ "$status" -eq 2 ] && [ "$INCOMPLETE" = allow ]; then exit 0; fi
        exit "$status"
    - name: Attach the counterexample
      id: page
      if: ${{ !cancelled() && steps.check.outputs.page }}
      uses: actions/upload-artifact@v7
      with:
        name: counterexample
        path: ${{ steps.check.outputs.page }}
    - name: Link the counterexample
      if: ${{ !cancelled() && steps.page.outputs.artifact-url }}
      shell: bash
      env:
        URL: ${{ steps.page.outputs.artifact-url }}
      run: echo "[The counterexample, step by step]($URL)" >> "$GITHUB_STEP_SUMMARY"
