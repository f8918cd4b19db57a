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
          node-version: 26
          package-manager-cache: false
      - run: npm ci
      - run: npx cdk synth --quiet --output cdk.out -c picl-idp:environment=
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

          # Prints one line for each difference in the CLI's output. List indexes become *, because the order of a list may vary.
          list_differences() {
            awk -v stack="$1" 'function flush() { $0 = line; if (NF) { $1 = $1; print stack, $0 } line = "" }
              /^(Modified|Deleted) Resources$/ { isListing = 1; next }
              /^[0-9]+ resources? ha(s|ve) drifted/ { isListing = 0 }
              !isListing { next }
              # A resource. A modified one keeps this line only if no property follows.
              /^\[[~-]\] [^ ]+::/ { id = $NF; state = $1 == "[-]" ? "DELETED" : "MODIFIED"; flush(); line = id " " state; next }
              # The path of a property.
              /^ [^ ]+ \[.\] \// {
                sub(/^ [^ ]+ \[.\] /, ""); gsub(/\/[0-9]+/, "/*"); path = $0
                if (line != id " MODIFIED") flush()
                line = id " " path; next
              }
              # Its expected and actual value, which may have several lines.
              { sub(/^     [^ ]+ \[/, "["); line = line " " $0 }
              END { flush() }' "$2"
          }
          list=regions/accepted-drift.txt
          accepted=$RUNNER_TEMP/accepted.txt
          found=$RUNNER_TEMP/found.txt
          touch "$accepted" "$found"
          if [ -e "$list" ]; then
            # Without a byte-order mark, UTF-16 is valid UTF-8 with NUL bytes.
            if ! iconv -f UTF-8 -t UTF-8 "$list" 2>/dev/null | tr --delete '\0' | cmp --silent - "$list"; then
              echo "::error::$list: got another encoding, such as UTF-16 or Latin-1, allowed: UTF-8"
              exit 1
            fi
            LC_ALL=C sed '1s/^\xEF\xBB\xBF//; s/\r$//' "$list" | awk 'NF && $1 !~ /^#/ { $1 = $1; print }' >"$accepted"
          fi
          without_lines_of() { grep --invert-match --line-regexp --fixed-strings --file "$1" || [ "$?" = 1 ]; }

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
            differences=$(list_differences "$stack" "$log" | tee --append "$found")
            unaccepted=$(without_lines_of "$accepted" <<<"$differences")
            # The count shows that the command finished, and that its output was understood.
            count=$(cut --delimiter ' ' --fields 2 <<<"$differences" | sort --unique | wc --lines)
            if [ -n "$differences" ] && [ -z "$unaccepted" ] && grep --quiet --word-regexp "resources with drift: $count" "$log"; then
              result='passed with accepted differences'
            fi
            # `--fail` ignores a denied or throttled read, so the CLI can pass although nothing was read.
            if grep --quiet --extended-regexp 'UNKNOWN drift status|drift status is UNKNOWN' "$log"; then
              result=failed
            fi
            {
              printf '## %s: %s\n\n' "$stack" "$result"
              # Drops the start-up output and the other debug messages, and indents the rest as a code block.
              awk '/Synthesis time/ { text = ""; next }
                # The CLI tries the lookup role first, which the policy denies on purpose.
                /could not be used to assume|^Lookup role .* was not assumed/ { next }
                /^\[[0-9:]+\] / { isDebug = !/Unchecked Resources|UNKNOWN drift status|drift status is UNKNOWN/; sub(/^[^ ]+ /, ""); if (isDebug) next }
                /^[A-Z]/ || /Number of resources/ { isDebug = 0 }
                !isDebug && NF { text = text "    " $0 "\n" }
                END { printf "%s", text }' "$log"
              echo
              if [ -n "$unaccepted" ]; then
                printf 'To accept a difference, add its line to %s:\n\n    %s\n\n' "$list" "${unaccepted//$'\n'/$'\n    '}"
              fi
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
          without_lines_of "$found" <"$accepted" | sed "s|^|::warning::$list: no difference matches |"
          exit "$status"
