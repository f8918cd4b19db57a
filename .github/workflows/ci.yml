# Checks, tests, and a review of what a change does on AWS. Needs no secret and no AWS account. See docs/development/testing.md.
name: CI

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  # A newer run replaces that of a pull request. Every push keeps its own run, because each has its own base.
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/parts.yml
    with:
      # In a pull request, HEAD is GitHub's test merge, whose first parent is the tip of the target branch.
      arguments: ${{ github.event_name == 'pull_request' && 'changed HEAD^1' || 'default' }}
      size: standard

  # Not required for a merge, because these parts need a larger runner than a private repository has.
  rehearse:
    if: github.event_name == 'pull_request' && vars.LARGE_RUNNER != ''
    uses: ./.github/workflows/parts.yml
    with:
      arguments: changed HEAD^1
      size: large

  # The jobs of `test` vary with the change, so a branch rule requires this one.
  tests-passed:
    needs: test
    # GitHub counts a skipped job as passed.
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - env:
          RESULT: ${{ needs.test.result }}
        run: test "$RESULT" = success

  review:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          # The guard and the review read the base commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - name: Review and guard
        env:
          PREVIOUS_TIP: ${{ github.event.before }}
        run: bash .github/review.sh
      - uses: actions/upload-artifact@v7
        # Only the comment needs the artifact, so a failed upload must not fail this check.
        continue-on-error: true
        if: ${{ !cancelled() && github.event_name == 'pull_request' }}
        with:
          name: review
          path: ${{ runner.temp }}/review.md
          if-no-files-found: ignore
          overwrite: true

  comment:
    needs: review
    if: ${{ !cancelled() && github.event_name == 'pull_request' }}
    permissions:
      pull-requests: write
    uses: ./.github/workflows/review-comment.yml
