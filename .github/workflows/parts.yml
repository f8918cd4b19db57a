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
      size:
        description: Runs only the standard or only the large parts of that selection
        type: string
        default: all

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  select:
    # Without the opt-in, the weekly run shows as skipped instead of passing with no test.
    if: github.event_name != 'schedule' || github.event.repository.visibility == 'public' || vars.LONG_TESTS == 'true'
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
      - name: Select the parts
        id: select
        env:
          ARGUMENTS: ${{ inputs.arguments || 'full' }}
          SIZE: ${{ inputs.size || 'all' }}
          LARGE_RUNNER: ${{ vars.LARGE_RUNNER }}
          LONG_TESTS: ${{ vars.LONG_TESTS }}
          VISIBILITY: ${{ github.event.repository.visibility }}
        shell: node {0}
        run: |
          const { spawnSync } = require('node:child_process');
          const { appendFileSync } = require('node:fs');
          const { ARGUMENTS, SIZE, LARGE_RUNNER, LONG_TESTS, VISIBILITY, GITHUB_EVENT_NAME, GITHUB_OUTPUT } = process.env;
          if (!['', 'true', 'false'].includes(LONG_TESTS)) {
            console.log(`::error::LONG_TESTS: got ${JSON.stringify(LONG_TESTS)}, allowed: true or false`);
            process.exit(1);
          }
          const jobsFor = (args) => {
            const { status, stdout } = spawnSync('.ci/run', ['--json', ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
            if (status !== 0) process.exit(status ?? 1);
            return JSON.parse(stdout);
          };
          let selected = jobsFor(ARGUMENTS.split(' ').filter(Boolean));
          // The schedule and Dependabot could use up the minutes of a private repository's owner. A tag or a manual run is deliberate.
          if (['schedule', 'pull_request'].includes(GITHUB_EVENT_NAME) && VISIBILITY !== 'public' && LONG_TESTS !== 'true') {
            const defaults = jobsFor(['default']).map((job) => job.part);
            const long = selected.map((job) => job.part).filter((part) => !defaults.includes(part));
            if (long.length > 0)
              console.log(`::warning::In a private repository, these parts run only if the variable LONG_TESTS is true: ${long.join(' ')}`);
            selected = selected.filter((job) => defaults.includes(job.part));
          }
          const large = selected.filter((job) => job.isLarge).map((job) => job.part);
          if (large.length > 0 && !LARGE_RUNNER)
            console.log(`::warning::These parts need 12 GiB of memory, and run only if the variable LARGE_RUNNER names a runner: ${large.join(' ')}`);
          const hasSize = (job) => SIZE === 'all' || SIZE === (job.isLarge ? 'large' : 'standard');
          const hasRunner = (job) => !job.isLarge || Boolean(LARGE_RUNNER);
          const jobs = selected.filter(hasSize).filter(hasRunner);
          // A caller that splits its selection by size may get no job of one size.
          if (SIZE === 'all' && selected.length > 0 && jobs.length === 0) {
            console.log('::error::Nothing can run, because all selected parts need a large runner. Set the variable LARGE_RUNNER.');
            process.exit(1);
          }
          console.log(jobs);
          appendFileSync(GITHUB_OUTPUT, `jobs=${JSON.stringify(jobs)}\n`);

  test:
    name: .ci/run ${{ matrix.part }}
    needs: select
    # GitHub rejects an empty matrix.
    if: needs.select.outputs.jobs != '[]'
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.select.outputs.jobs) }}
    runs-on: ${{ matrix.isLarge && vars.LARGE_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: ${{ matrix.timeoutMinutes }}
    container:
      # The tests need Debian's browsers, and create network namespaces and mounts.
      # With cgroup v2, their Docker engine can create cgroups only below the host's root.
      # That engine keeps its data in /tmp, and its overlay2 driver does not work on the container's own overlayfs.
      image: node:26-bookworm
      options: --privileged --init --shm-size=4g --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      # The workspace belongs to the runner's user. Some tests change HOME, so a global setting would not reach them.
      - run: git config --system --add safe.directory '*'
      # Ubuntu confines /usr/sbin/rsyslogd by its path, also in a rehearsal's instances, where the log agent needs more rules.
      - name: Unload the host's AppArmor profile for rsyslogd
        if: matrix.isLarge && runner.environment == 'github-hosted'
        run: |
          mountpoint --quiet /sys/kernel/security || mount --types securityfs securityfs /sys/kernel/security
          if grep --quiet --no-messages '^rsyslogd ' /sys/kernel/security/apparmor/profiles; then
            printf rsyslogd >/sys/kernel/security/apparmor/.remove
          fi
      # For MySQL and the newest Firefox, which Debian does not package.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ matrix.part }}
