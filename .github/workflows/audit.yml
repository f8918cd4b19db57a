# Fails if an npm package that ships has a known vulnerability of high or critical severity. See docs/operations/patching.md.
name: Audit

on:
  schedule:
    - cron: '41 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      # The release, the commands and the libraries contain no development dependency.
      - run: npm audit --package-lock-only --omit=dev --audit-level=high
