# Runs a soak test of a broker in that project's CI:
#
#   - uses: OWNER/plimsoll@v1
#     with:
#       system: broker.toml     # describes how to start your broker (docs/reference/systems.md)
#       time-budget: 20m
#
name: plimsoll soak
description: Run a Kafka-compatible broker under faults and fail if it violates a guarantee
branding:
  icon: anchor
  color: blue

inputs:
  system:
    description: "The system under test: builtin, kafka:VERSION, compose:FILE.yml, or a system description FILE.toml"
    default: builtin
  suite:
    description: A suite file, which replaces the system and faults inputs (docs/how-to/soak.md)
    default: ""
  faults:
    description: Comma-separated fault kinds
    default: kill,pause,partition
  time-budget:
    description: No new run starts after this duration
    default: 10m
  out:
    description: Output directory
    default: plimsoll-results

outputs:
  directory:
    description: The result directory, with summary.md, junit.xml and every failing run
    value: ${{ steps.soak.outputs.directory }}

runs:
  using: composite
  steps:
    - name: Allow unprivileged user namespaces
      shell: bash
      run: |
        if [ -e /proc/sys/kernel/apparmor_restrict_unprivileged_userns ]; then
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
        fi
    - name: Build plimsoll
      shell: bash
      # The calling project may set CARGO_TARGET_DIR, or pin an older toolchain in its directory.
      run: cd "$GITHUB_ACTION_PATH" && cargo build --release --locked --target-dir target
    - name: Soak
      id: soak
      shell: bash
      env:
        SYSTEM: ${{ inputs.system }}
        SUITE: ${{ inputs.suite }}
        FAULTS: ${{ inputs.faults }}
        TIME_BUDGET: ${{ inputs.time-budget }}
        OUT: ${{ inputs.out }}
      run: bash "$GITHUB_ACTION_PATH/contrib/github/soak.sh"
