/** A CDK app with only the stacks that build (bake) AMIs, for `npm run cdk:release -- deploy 'release-*'`. */

import { reportConfigErrors } from '../cli/project/report-errors.ts';
import { createReleases } from '../lib/stacks/releases.ts';
import { synthesize } from './synthesize.ts';

// `bin/idp.ts` also has these stacks, but it fails if the AMIs recorded in `regions/` are too old for this checkout.
// This app still works in that case, so that new AMIs can be built.
void reportConfigErrors(() => synthesize(createReleases));
