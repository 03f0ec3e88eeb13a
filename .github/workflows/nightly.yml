# Runs every check, including the tests that are too slow for each commit.
name: nightly

on:
  schedule:
    - cron: "43 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
      - name: Allow unprivileged user namespaces
        run: sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      # The checks of the documentation and the deployment files install their tools from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME bash .ci/run all
