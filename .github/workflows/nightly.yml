# Runs the tests that are too slow for each commit, in the shards of .ci/shards, and checks the deployment files,
# the licenses of the dependencies and the oldest supported Rust.
name: nightly

on:
  schedule:
    - cron: "43 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stages:
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - name: List the stages
        id: list
        run: |
          names=$(awk '/^[a-z]/ { print "nightly:" $1 }' .ci/shards | jq -Rnc '[inputs, "deploy", "licenses", "old-rust"]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: stages
    runs-on: ubuntu-latest
    # A shard takes up to 45 minutes, after its downloads and an optimized build.
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    steps:
      - uses: actions/checkout@v4
      - name: Allow unprivileged user namespaces
        run: sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      # cargo-nextest and the tools of the other checks come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME bash .ci/run install ${{ matrix.stage }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: junit-${{ strategy.job-index }}
          path: target/nextest/default/junit.xml
          if-no-files-found: ignore
