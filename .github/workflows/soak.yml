# Runs a soak test every night. Results appear in the job summary, and failing runs are kept as artifacts.
name: soak

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      time-budget:
        description: "How long to run (90m, 4h)"
        default: "4h"
      config:
        description: "A config file; empty for the built-in suite"
        default: ""

permissions:
  contents: read

concurrency:
  group: soak
  cancel-in-progress: false

jobs:
  soak:
    runs-on: ubuntu-latest
    # Exceeds the soak's time limit, so that the soak can write its summary.
    timeout-minutes: 350
    env:
      TIME_BUDGET: ${{ inputs.time-budget || '4h' }}
      CONFIG: ${{ inputs.config }}
    steps:
      - uses: actions/checkout@v4
      - name: Allow unprivileged user namespaces
        run: |
          if [ -e /proc/sys/kernel/apparmor_restrict_unprivileged_userns ]; then
            sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          fi
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cargo/registry
            target
          key: soak-${{ runner.os }}-${{ hashFiles('Cargo.lock') }}
      # These files are all that a soak needs from earlier nights.
      - uses: actions/cache/restore@v4
        with:
          path: |
            results/corpus.json
            results/soak-trend.jsonl
            results/index.html
          key: soak-nights-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: soak-nights-
      - name: Build
        run: cargo build --release --locked
      - name: Check host requirements
        run: target/release/plimsoll doctor
      - name: Soak
        run: |
          # Exit codes: 1 violation, 2 inconclusive, 3 harness failure, 4 missed canary.
          target/release/plimsoll soak ${CONFIG:+--config "$CONFIG"} \
            --time-budget "$TIME_BUDGET" --max-disk 2GB
      - name: Summary
        if: always()
        run: |
          if [ -e results/latest/summary.md ]; then
            cat results/latest/summary.md >> "$GITHUB_STEP_SUMMARY"
          fi
      - uses: actions/cache/save@v4
        if: always()
        with:
          path: |
            results/corpus.json
            results/soak-trend.jsonl
            results/index.html
          key: soak-nights-${{ github.run_id }}-${{ github.run_attempt }}
      - name: Results and failing runs
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: soak-${{ github.run_id }}-${{ github.run_attempt }}
          path: |
            results
            !results/latest
          if-no-files-found: warn
          retention-days: 30
