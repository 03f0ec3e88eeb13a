# Splits a soak test across machines, with one job per shard and a final job that merges the results.
#
# Copy this file to .github/workflows in your fork. Every shard runs COMMAND. To search in virtual
# time instead, use `soak --simulate --time-budget 4h`.
name: shards

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  COMMAND: soak --system kafka --time-budget 4h

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: cargo build --release --locked
      - uses: actions/upload-artifact@v4
        with:
          name: plimsoll
          path: target/release/plimsoll

  shard:
    needs: build
    runs-on: ubuntu-latest
    # Exceeds the command's time limit, so that the command can write its summary.
    timeout-minutes: 350
    strategy:
      # A violation in one shard does not cancel the others.
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: plimsoll
      - name: Allow unprivileged user namespaces
        run: |
          if [ -e /proc/sys/kernel/apparmor_restrict_unprivileged_userns ]; then
            sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          fi
      # Every shard continues from the corpus of the last merge.
      - uses: actions/cache/restore@v4
        with:
          path: |
            results/corpus.json
            results/soak-trend.jsonl
          key: shards-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: shards-
      - name: Run this shard
        env:
          SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
        # The run ID is the seed, so it is shared by all jobs and changes every night.
        run: |
          chmod +x plimsoll
          read -ra command <<<"$COMMAND"
          ./plimsoll "${command[@]}" --seed "$GITHUB_RUN_ID" --shard "$SHARD"
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: shard-${{ matrix.shard }}
          path: |
            results
            !results/latest
          retention-days: 30

  merge:
    needs: [build, shard]
    # Merge even if a shard failed or is missing.
    if: ${{ !cancelled() && needs.build.result == 'success' }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: plimsoll
      - uses: actions/download-artifact@v4
        with:
          pattern: shard-*
          path: shards
      # The merged soak is compared with those of earlier nights.
      - uses: actions/cache/restore@v4
        with:
          path: |
            results/corpus.json
            results/soak-trend.jsonl
          key: shards-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: shards-
      - name: Merge the shards
        run: |
          chmod +x plimsoll
          ./plimsoll merge shards/*
      - uses: actions/cache/save@v4
        if: always()
        with:
          path: |
            results/corpus.json
            results/soak-trend.jsonl
          key: shards-${{ github.run_id }}-${{ github.run_attempt }}
      - name: Summary
        if: always()
        run: |
          if [ -e results/latest/summary.md ]; then
            cat results/latest/summary.md >> "$GITHUB_STEP_SUMMARY"
          fi
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: merged
          path: |
            results
            !results/latest
