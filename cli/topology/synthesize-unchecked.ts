/**
 * Synthesizes environments that the project's app lacks, such as fixtures and estimates, without validation or a
 * release build. It misses whatever the app adds, so the project's own templates come from `synthesize-now.ts`.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { App } from 'aws-cdk-lib';
import { ENVIRONMENT_TAG } from '../../lib/model/names.ts';
import { PACKAGE_ROOT } from '../../lib/model/package-root.ts';
import { createTopology } from '../../lib/stacks/topology.ts';
import type { Environments } from '../../regions/environments.ts';
import { readOptionalJson } from '../project/root.ts';

/** A placeholder release hash. No consumer of this assembly depends on the real one. */
const PLACEHOLDER_HASH = '0'.repeat(64);

/**
 * @param folder the output directory, which is created if necessary.
 * @param contentHash the release hash to use in the templates: 64 hexadecimal digits.
 */
export function synthesizeUnchecked(environments: Environments, folder: string, contentHash = PLACEHOLDER_HASH): void {
  const release = join(folder, 'release');
  mkdirSync(release, { recursive: true });
  writeFileSync(join(release, 'release.json'), JSON.stringify({ contentHash }));
  const { context } = readOptionalJson(join(PACKAGE_ROOT, 'cdk.json'));
  process.env['CDK_VALIDATION'] = 'false';
  // An environment that cdk.json selects is not among these.
  const postCliContext = { [ENVIRONMENT_TAG]: '' };
  const app = new App({ context, postCliContext, outdir: folder, analyticsReporting: false });
  createTopology(app, environments, { folder: release, contentHash });
  app.synth();
}
