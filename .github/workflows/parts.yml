# Runs parts of CI as parallel jobs: those that the caller selects, or once a week all but the default ones. See docs/development/testing.md.
name: Parts

on:
  schedule:
    - cron: '23 2 * * 1'
  workflow_dispatch:
    inputs:
      arguments:
        description: The arguments of .ci/run that select the parts
        type: string
        default: full
  workflow_call:
    inputs:
      arguments:
        description: The arguments of .ci/run that select the parts
        type: string
        required: true

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  select:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      jobs: ${{ steps.select.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          # `changed` needs the merge base.
          fetch-depth: 0
          persist-credentials: false
      - id: select
        env:
          ARGUMENTS: ${{ inputs.arguments || 'full' }}
        run: |
          read -ra arguments <<<"$ARGUMENTS"
          jobs=$(.ci/run --json "${arguments[@]}")
          echo "jobs=$jobs" | tee -a "$GITHUB_OUTPUT"

  test:
    name: .ci/run ${{ matrix.part }}
    needs: select
    # GitHub rejects an empty matrix.
    if: needs.select.outputs.jobs != '[]'
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.select.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.timeoutMinutes }}
    container:
      # The tests need Debian's browsers, and create network namespaces and mounts.
      # With cgroup v2, their Docker engine can create cgroups only below the host's root.
      image: node:24-bookworm
      options: --privileged --init --shm-size=4g --cgroupns=host
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # For MySQL and the newest Firefox, which Debian does not package.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ matrix.part }}
