# Runs the stages of `bash .ci/run` as parallel jobs.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: lint, stages: fmt clippy doc }
          - { name: docs, stages: links book }
          - { name: test, stages: build test }
          - { name: simulation, stages: simulation corpus }
          - { name: real-time, stages: install real-time }
          - { name: kafka, stages: install kafka }
          - { name: containers, stages: install containers cleanup }
    steps:
      - uses: actions/checkout@v4
      - name: Allow unprivileged user namespaces
        run: |
          if [ -e /proc/sys/kernel/apparmor_restrict_unprivileged_userns ]; then
            sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          fi
      # mdbook, lychee and a second version of Compose come from conda-forge.
      - if: matrix.name == 'docs' || matrix.name == 'containers'
        uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cargo/registry
            target
          key: ci-${{ matrix.name }}-${{ runner.os }}-${{ hashFiles('Cargo.lock') }}
      # Root is needed to install packages and to read the host's firewall rules.
      - run: sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME bash .ci/run ${{ matrix.stages }}
