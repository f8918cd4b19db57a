/** What the `picl-idp` commands and a project's CDK app agree on. It does not import the CDK. */

import type { Environments } from '../../regions/environments.ts';
import { NO_RECORDED_IMAGES } from '../../regions/releases.ts';
import type { Environment } from '../../regions/schema.ts';

/** Part of the names of the CDK bootstrap's resources. */
export const BOOTSTRAP_QUALIFIER = 'piclidp';

/** If this variable names a file, the app writes its environments there as JSON and throws instead of adding stacks. */
export const REPORT_VARIABLE = 'PICL_IDP_REPORT_ENVIRONMENTS';

/** If the assembly has this file, it lists the names of our stacks. The commands ignore the app's other stacks. */
export const STACK_LIST_FILE = 'picl-idp-stacks.json';

/** Names the recorded images that synthesis ignores because a bake will replace them: `service` or `all`. */
export const BEFORE_BAKE_VARIABLE = 'PICL_IDP_BEFORE_BAKE';

/** Applies `BEFORE_BAKE_VARIABLE`. Without a recorded AMI, the templates assume the release of these sources. */
export function environmentsToSynthesize(
  load: () => Environments,
  loadWithoutImages: () => readonly Environment[],
): Environments {
  const ignored = process.env[BEFORE_BAKE_VARIABLE];
  if (ignored === 'all') return { environments: loadWithoutImages(), recordedImages: NO_RECORDED_IMAGES, releases: {} };
  const loaded = load();
  return ignored === 'service' ? { ...loaded, recordedImages: { ...loaded.recordedImages, service: [] } } : loaded;
}
