# Fails if a resource was changed outside of CloudFormation. It is skipped until its repository variables are set. See docs/aws/drift.md of picl-idp.
name: Drift

on:
  schedule:
    - cron: '17 5 * * 1'
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  drift:
    if: vars.DRIFT_ROLE_ARN != '' && vars.DEPLOY_ENVIRONMENT != ''
    runs-on: ubuntu-24.04
    # The CLI waits for up to five minutes per stack.
    timeout-minutes: 150
    # This job must have no `environment`, or the deploy's role would trust it.
    permissions:
      contents: read
      id-token: write
    env:
      CDK_DISABLE_CLI_TELEMETRY: 'true'
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: npm ci
      - run: npx cdk synth --quiet --output cdk.out
        env:
          # The check needs only the names of the stacks and resources, so sources that are not baked yet must not stop it.
          PICL_IDP_BEFORE_BAKE: all
      - uses: aws-actions/configure-aws-credentials@v6
        with:
          role-to-assume: ${{ vars.DRIFT_ROLE_ARN }}
          role-session-name: github-drift-${{ github.run_id }}
          role-duration-seconds: 9000
          # Only for signing in. Each stack has its own region.
          aws-region: us-east-1
      - name: Detect drift
        env:
          TARGET: ${{ vars.DEPLOY_ENVIRONMENT }}
        run: |
          summarize() { tee --append "$GITHUB_STEP_SUMMARY"; }
          # `cdk drift` passes if its pattern matches no stack.
          shopt -s nullglob
          templates=(cdk.out/"$TARGET"-*.template.json)
          if [ "${#templates[@]}" = 0 ]; then
            echo "::error::DEPLOY_ENVIRONMENT: got $TARGET, allowed: an environment that has stacks in this app"
            exit 1
          fi

          status=0
          checked=0
          log=$RUNNER_TEMP/drift.log
          # One command per stack, because the CLI stops at the first stack whose detection fails.
          for template in "${templates[@]}"; do
            stack=$(basename "$template" .template.json)
            if [[ $stack == *-secrets ]]; then
              printf '## %s: not checked\n\nCloudFormation would need to read the values of its secrets.\n\n' "$stack" | summarize
              continue
            fi
            checked=$((checked + 1))
            result=passed
            # Only -v names the unchecked resources, and only -vv tells which of them could not be read.
            npx cdk drift "$stack" --fail -vv --app cdk.out --no-color --no-notices >"$log" 2>&1 || result=failed
            # `--fail` ignores a denied or throttled read, so the CLI can pass although nothing was read.
            if grep --quiet --extended-regexp 'UNKNOWN drift status|drift status is UNKNOWN' "$log"; then
              result=failed
            fi
            {
              printf '## %s: %s\n\n' "$stack" "$result"
              # Drops the start-up output and the other debug messages, and indents the rest as a code block.
              awk '/Synthesis time/ { text = ""; next }
                /^\[[0-9:]+\] / { isDebug = !/Unchecked Resources|UNKNOWN drift status|drift status is UNKNOWN/; sub(/^[^ ]+ /, ""); if (isDebug) next }
                /^[A-Z]/ || /Number of resources/ { isDebug = 0 }
                !isDebug && NF { text = text "    " $0 "\n" }
                END { printf "%s", text }' "$log"
              echo
            } | summarize
            if [ "$result" = failed ]; then
              echo "::error::$stack has drifted, or could not be read completely. The summary has the details."
              status=1
            fi
          done
          if [ "$checked" = 0 ]; then
            echo "::error::DEPLOY_ENVIRONMENT: got $TARGET, which has only secrets stacks, so nothing was checked"
            exit 1
          fi
          exit "$status"
