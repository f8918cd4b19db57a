/** What the `picl-idp` commands and a project's CDK app agree on. It does not import the CDK. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Environments } from '../../regions/environments.ts';
import { NO_RECORDED_IMAGES } from '../../regions/releases.ts';
import type { Environment } from '../../regions/schema.ts';

/** Part of the names of the CDK bootstrap's resources. */
export const BOOTSTRAP_QUALIFIER = 'piclidp';

/** If this variable names a file, the app writes its environments there as JSON and throws instead of adding stacks. */
export const REPORT_VARIABLE = 'PICL_IDP_REPORT_ENVIRONMENTS';

/** If the assembly has this file, it lists the names of our stacks. The commands ignore the app's other stacks. */
export const STACK_LIST_FILE = 'picl-idp-stacks.json';

/** If this context value is true, our stacks bundle their assets, whichever stacks the CDK's own context selects. */
export const BUNDLE_OUR_STACKS = 'picl-idp:bundle-our-stacks';

/** The CDK CLI fails a deploy if this file of the assembly reports a failure. */
export const VALIDATION_REPORT_FILE = 'validation-report.json';

/** With validation turned off, the CDK would leave an earlier report in place, and its CLI would repeat those errors. */
export function removeValidationReport(outdir: string): void {
  if (process.env['CDK_VALIDATION'] === 'false') rmSync(join(outdir, VALIDATION_REPORT_FILE), { force: true });
}

/** Names the recorded images that synthesis ignores because a bake will replace them: `service` or `all`. */
export const BEFORE_BAKE_VARIABLE = 'PICL_IDP_BEFORE_BAKE';

/** Applies `BEFORE_BAKE_VARIABLE`. The templates then have the placeholder AMI id in place of those images. */
export function environmentsToSynthesize(
  load: () => Environments,
  loadWithoutImages: () => readonly Environment[],
): Environments {
  const ignored = process.env[BEFORE_BAKE_VARIABLE];
  if (ignored === 'all') return { environments: loadWithoutImages(), recordedImages: NO_RECORDED_IMAGES, releases: {} };
  const loaded = load();
  return ignored === 'service' ? { ...loaded, recordedImages: { ...loaded.recordedImages, service: [] } } : loaded;
}
