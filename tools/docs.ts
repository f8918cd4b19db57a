/**
 * `npm run docs`: generates docs from the templates and the fault-injection scenarios. `--check` only verifies that
 * they are up to date.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { reportConfigErrors } from '../cli/report-errors.ts';
import { synthesizeWorkingTree } from '../cli/topology/synthesize-now.ts';
import { generateDocuments } from './docs/documents.ts';
import { renderRegionFailuresPage } from './prove/cases-page.ts';

await reportConfigErrors(async () => {
  const documents = {
    ...(await generateDocuments(synthesizeWorkingTree())),
    'docs/region-failures.md': renderRegionFailuresPage(),
  };
  for (const [file, text] of Object.entries(documents)) {
    if (!process.argv.includes('--check')) {
      writeFileSync(file, text);
      console.log(`wrote ${file}`);
    } else if (readFileSync(file, 'utf8') !== text) {
      console.log(`${file} is out of date: run npm run docs`);
      process.exitCode = 1;
    }
  }
});
