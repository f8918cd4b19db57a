/** `picl-idp deploy-policy`: writes the IAM policies of a deploy, for an administrator who uploads them by hand. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Command } from 'commander';
import { reportConfigErrors } from '../project/report-errors.ts';
import { synthesizeWorkingTree } from '../topology/synthesize-now.ts';
import { boundaryFiles } from './boundary.ts';
import { deployPolicyFiles } from './deploy-policy.ts';

export const program = new Command('picl-idp deploy-policy')
  .description('Writes the deploy policy and the permissions boundary that the templates need. Does not call AWS.')
  .option('--json', 'print the paths as JSON', false)
  .action(({ json }: { json: boolean }) =>
    reportConfigErrors(() => {
      const stacks = synthesizeWorkingTree();
      const files = { ...deployPolicyFiles(stacks), ...boundaryFiles(stacks) };
      for (const [path, text] of Object.entries(files)) {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, text);
      }
      const paths = Object.keys(files);
      console.log(json ? JSON.stringify(paths) : paths.map((path) => `wrote ${path}`).join('\n'));
    }),
  );
