/** Generates the GitHub workflow of a new project. */

import { basename, join, relative, resolve } from 'node:path';
import { SNAPSHOTS } from '../guard/snapshot.ts';
import type { Repository } from './repository.ts';

/** GitHub reads workflows only at the root of a repository, which may have several of these projects. */
export function workflowPath({ root = '.' }: Repository): string {
  return join(root, '.github/workflows', `${workflowName(root)}.yml`);
}

function workflowName(root: string): string {
  return root === '.' ? 'picl-idp' : `picl-idp-${basename(resolve()).replaceAll(/[^\w.-]/g, '-')}`;
}

export function workflowSource({ root = '.', branch, lockfileFolder, packageManager }: Repository): string {
  // A JSON string is valid YAML.
  const pathInRepository = (folder: string) => JSON.stringify(relative(root, folder) || '.');
  return `# Tests the snapshots, describes what a change does on AWS, and fails if it loses data.
name: ${workflowName(root)}

on:
  pull_request:
  push:
    branches: [${JSON.stringify(branch)}]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    defaults:
      run:
        working-directory: ${pathInRepository('.')}
    env:
      # In a pull request, HEAD is GitHub's test merge, whose first parent is the tip of the target branch.
      BASE: \${{ github.event_name == 'pull_request' && 'HEAD^1' || github.event.before }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: ${packageManager.installInCi}
        working-directory: ${pathInRepository(lockfileFolder)}
      - run: npm test
      - name: Review and guard
        if: \${{ !cancelled() }}
        run: |
          if ! git rev-parse --verify --quiet "$BASE:./${SNAPSHOTS}" > /dev/null; then
            echo "::notice::Nothing was compared, because the base commit has no snapshots."
            exit 0
          fi
          npx picl-idp review "$BASE" >> "$GITHUB_STEP_SUMMARY"
          npx picl-idp guard --base "$BASE"
`;
}
