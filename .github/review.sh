#!/usr/bin/env bash
# Finds the base commit of a GitHub Actions run, and runs `npm run review` and `npm run guard`. Writes a failed guard
# and the review to the job summary, and to $RUNNER_TEMP/review.md for the pull request's comment.
# Reads GITHUB_EVENT_NAME, GITHUB_STEP_SUMMARY, RUNNER_TEMP and, for a push, PREVIOUS_TIP.
set -euo pipefail

# GitHub drops a job summary of more than 1 MiB.
summary_bytes_max=1000000
guard_lines_max=100

if [ "$GITHUB_EVENT_NAME" = pull_request ]; then
  # HEAD is GitHub's test merge, whose first parent is the tip of the target branch.
  wanted=HEAD^1
elif [[ ! "$PREVIOUS_TIP" =~ ^0*$ ]]; then
  wanted=$PREVIOUS_TIP
elif [ "$(git rev-parse --is-shallow-repository)" = false ] && [ "$(git rev-list --count HEAD)" = 1 ]; then
  echo 'This is the first commit of the repository, so nothing was compared.' | tee -a "$GITHUB_STEP_SUMMARY"
  exit 0
else
  # The push created the branch.
  wanted=HEAD^1
fi

if ! base=$(git rev-parse --verify --quiet --end-of-options "$wanted^{commit}"); then
  echo "The base commit $wanted is not in this clone, so nothing was compared. Check out with fetch-depth: 0." \
    "After a force push, run 'npm run guard -- --base COMMIT' yourself with the commit that is deployed." |
    tee -a "$GITHUB_STEP_SUMMARY" >&2
  exit 2
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
status=0
npm run --silent review -- "$base" >"$scratch/review" || status=$?
cat "$scratch/review"
guard_status=0
npm run --silent guard -- --base "$base" 2>&1 | tee "$scratch/guard" || guard_status=$?

{
  if [ "$guard_status" != 0 ]; then
    printf '# The guard failed\n\n'
    # Indented as a code block, and short enough to leave room for the review in a comment.
    tr -d '\r' <"$scratch/guard" | sed -n "1,${guard_lines_max}s/^/    /p; $((guard_lines_max + 1))s/.*/    ... The log has the rest./p"
    echo
  fi
  cat "$scratch/review"
  [ "$status" = 0 ] || printf '\n**The review failed.** The log shows why.\n'
} >"$RUNNER_TEMP/review.md"

head -c "$summary_bytes_max" "$RUNNER_TEMP/review.md" >>"$GITHUB_STEP_SUMMARY"
if [ "$(wc -c <"$RUNNER_TEMP/review.md")" -gt "$summary_bytes_max" ]; then
  printf '\n\nThe review is truncated here. The log of this job has all of it.\n' >>"$GITHUB_STEP_SUMMARY"
fi
exit $((guard_status != 0 ? guard_status : status))
