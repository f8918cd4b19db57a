/**
 * Prints the stacks of each changed environment as JSON. A separate process is twice as fast as synthesizing inside
 * Jest.
 */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { App } from 'aws-cdk-lib';
import { type AssembledStack, readAssembly, stacksOf } from '../../../../cli/topology/assembly.ts';
import { createTopology } from '../../../../lib/stacks/topology.ts';
import { readEnvironments } from '../../../../regions/environments.ts';
import { changedEnvironments } from '../../../regions/changed-environments.ts';
import { CHANGED } from './changes.ts';

const context = { ...JSON.parse(readFileSync('cdk.json', 'utf8')).context, 'picl-idp:environment': '' };
// Validation takes seconds for each template.
process.env['CDK_VALIDATION'] = 'false';

const stacks = Object.entries(CHANGED).map(([name, one]) => [name, synthesize(one)]);
process.stdout.write(JSON.stringify(Object.fromEntries(stacks)));

/** Uses the same release hash as `sharedStacks`, so that only the edits differ. */
function synthesize({ changes, environment }: (typeof CHANGED)[keyof typeof CHANGED]): readonly AssembledStack[] {
  const { environments, recorded, releases } = changedEnvironments(changes);
  const read = readEnvironments(environments, recorded, releases);
  const own = read.environments.filter(({ name }) => name === environment);
  const outdir = mkdtempSync(join(tmpdir(), 'picl-idp-review-'));
  try {
    const app = new App({ context, outdir, stackTraces: false, treeMetadata: false, analyticsReporting: false });
    createTopology(app, { ...read, environments: own }, { folder: 'regions', contentHash: '0'.repeat(64) });
    app.synth();
    return stacksOf(readAssembly(outdir), environment);
  } finally {
    rmSync(outdir, { recursive: true });
  }
}
