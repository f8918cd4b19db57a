/**
 * `npm run docs`: generates docs from the templates and the schemas. `--check` only verifies that they are up to
 * date. `--prices` also updates the price table, which takes much longer.
 */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { BOUNDARY_FILE } from '../cli/account-setup/boundary.ts';
import { reportConfigErrors } from '../cli/project/report-errors.ts';
import { DEPLOY_POLICY_FILES } from '../cli/topology/stores.ts';
import { synthesizeWorkingTree } from '../cli/topology/synthesize-now.ts';
import { CDK_DEPLOY_PAGE, withPlannedCommands } from './docs/cdk-deploy-page.ts';
import { generateDocuments } from './docs/documents.ts';
import { PRICE_TABLE, renderPriceTable } from './docs/price-table.ts';
import { referencePages } from './docs/reference-pages.ts';

await reportConfigErrors(async () => {
  const documents: Readonly<Record<string, string>> = {
    ...(await generateDocuments(synthesizeWorkingTree())),
    ...referencePages(),
    [CDK_DEPLOY_PAGE]: withPlannedCommands(readFileSync(CDK_DEPLOY_PAGE, 'utf8')),
    ...(process.argv.includes('--prices') && {
      'docs/aws.md': readFileSync('docs/aws.md', 'utf8').replace(PRICE_TABLE, renderPriceTable),
    }),
  };
  // A policy that no account needs is removed, because it would still name the regions of earlier environments.
  const policyFiles = [...Object.values(DEPLOY_POLICY_FILES), BOUNDARY_FILE].filter((file) => existsSync(file));
  const files = [...new Set([...Object.keys(documents), ...policyFiles])];
  const outdated = files.filter((file) => !existsSync(file) || readFileSync(file, 'utf8') !== documents[file]);
  if (outdated.length === 0) console.log('The generated files are up to date.');
  for (const file of outdated) {
    if (process.argv.includes('--check')) reportOutdated(file);
    else update(file, documents[file]);
  }
});

function reportOutdated(file: string): void {
  console.log(`${file} is out of date: run npm run docs`);
  process.exitCode = 1;
}

function update(file: string, text: string | undefined): void {
  if (text === undefined) rmSync(file);
  else writeFileSync(file, text);
  console.log(`${text === undefined ? 'removed' : 'wrote'} ${file}`);
}
