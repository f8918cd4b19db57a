/** The CDK app of a clone, with the stacks of all environments and the release stacks. `launch.cjs` runs it. */

import { reportConfigErrors } from '../cli/project/report-errors.ts';
import { environmentsToSynthesize } from '../lib/model/app-protocol.ts';
import { createTopology } from '../lib/stacks/topology.ts';
import { loadEnvironments, loadEnvironmentsWithoutImages } from '../regions/environments.ts';
import { synthesize } from './synthesize.ts';

void reportConfigErrors(() => {
  // Validate the environments before building the release, so that errors appear immediately.
  const environments = environmentsToSynthesize(loadEnvironments, loadEnvironmentsWithoutImages);
  return synthesize((app, release) => createTopology(app, environments, release));
});
