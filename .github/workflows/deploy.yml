# Deploys main with an OIDC role. It is skipped until its repository variables are set. See docs/aws/deploy-from-ci.md.
name: Deploy

on:
  push:
    branches: [main]
  workflow_dispatch:
    inputs:
      option:
        description: An option for picl-idp deploy
        type: choice
        options: [none, --plan, --rollback, --retry, --allow-older]
      unlock:
        description: Take over the lock of a deploy that was killed
        type: boolean

permissions:
  contents: read

concurrency:
  # A canceled deploy would keep its lock, and leave a release unchecked.
  # A group keeps only its newest pending run, so manual runs have their own groups. The lock keeps those apart.
  group: deploy-${{ github.event_name == 'push' && 'push' || github.run_id }}
  cancel-in-progress: false

defaults:
  run:
    shell: bash

jobs:
  deploy:
    if: vars.DEPLOY_ROLE_ARN != '' && vars.DEPLOY_ENVIRONMENT != '' && github.ref == 'refs/heads/main'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    environment: ${{ vars.DEPLOY_ENVIRONMENT }}
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          # A queued run needs the images that the previous run recorded, so it takes the tip of the branch.
          ref: main
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - if: inputs.option != '--rollback'
        timeout-minutes: 20
        run: npm run check && npm test && npm run test:part -- slow
      - name: Install the Session Manager plugin
        working-directory: ${{ runner.temp }}
        run: |
          command -v session-manager-plugin && exit 0
          curl --fail --silent --show-error --retry 3 --max-time 60 --remote-name \
            https://s3.amazonaws.com/session-manager-downloads/plugin/latest/ubuntu_64bit/session-manager-plugin.deb
          sudo dpkg --install session-manager-plugin.deb
      - uses: aws-actions/configure-aws-credentials@v6
        with:
          role-to-assume: ${{ vars.DEPLOY_ROLE_ARN }}
          role-session-name: github-${{ github.run_id }}
          # As long as the job may run, because these credentials are not renewed.
          role-duration-seconds: 21600
          # Only for signing in. The deploy takes its regions from regions/.
          aws-region: us-east-1
      - name: Deploy
        id: deploy
        # Leaves time for the next step.
        timeout-minutes: 325
        env:
          TARGET: ${{ vars.DEPLOY_ENVIRONMENT }}
          OPTION: ${{ inputs.option != 'none' && inputs.option || '' }}
          UNLOCK: ${{ inputs.unlock && '--unlock' || '' }}
        run: npx picl-idp deploy "$TARGET" --yes ${OPTION:+"$OPTION"} ${UNLOCK:+"$UNLOCK"}
      - name: Commit the baked images
        if: always() && steps.deploy.outcome != 'skipped'
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh auth setup-git && bash .github/commit-images.sh
