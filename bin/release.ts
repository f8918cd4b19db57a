/** A CDK app with only the stacks that bake images, for `npm run cdk:release -- deploy 'release-*'`. */

import { reportConfigErrors } from '../cli/report-errors.ts';
import { createReleases } from '../lib/stacks/releases.ts';
import { synthesize } from './synthesize.ts';

// `bin/idp.ts` also has these stacks, but it fails if the recorded images are too old for this checkout, and only a
// bake can fix that.
void reportConfigErrors(() => synthesize(createReleases));
