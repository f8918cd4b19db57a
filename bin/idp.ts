/**
 * The CDK app, with the stacks of all environments and the release stacks. `cdk.json` disables V8's Maglev compiler,
 * because Node can hang on exit while Maglev waits for memory, which has happened with this app.
 * @see https://github.com/nodejs/node/issues/54918
 */

import { reportConfigErrors } from '../cli/report-errors.ts';
import { createTopology } from '../lib/stacks/topology.ts';
import { loadEnvironments } from '../regions/environments.ts';
import { synthesize } from './synthesize.ts';

void reportConfigErrors(() => {
  // Validate the environments before building the release, so that errors appear immediately.
  const environments = loadEnvironments();
  // `picl-idp deploy` plans before it bakes. Without a recorded AMI, the templates assume the release of these sources.
  const service = process.env['PICL_IDP_BEFORE_BAKE'] === 'true' ? [] : environments.recordedImages.service;
  const recordedImages = { ...environments.recordedImages, service };
  return synthesize((app, release) => createTopology(app, { ...environments, recordedImages }, release));
});
