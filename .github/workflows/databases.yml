# Runs the parts of CI that need real databases, browsers or root, once a week. See docs/development/testing.md.
name: Databases

on:
  schedule:
    - cron: '23 2 * * 1'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}

defaults:
  run:
    shell: bash

jobs:
  test:
    name: .ci/run ${{ matrix.arguments }}
    strategy:
      fail-fast: false
      matrix:
        arguments: ['', full system-extra, full mysql, full cassandra]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      # The tests need Debian's browsers, and create network namespaces and mounts.
      image: node:24-bookworm
      options: --privileged --init --shm-size=4g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # For MySQL, which Debian does not package.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ matrix.arguments }}
