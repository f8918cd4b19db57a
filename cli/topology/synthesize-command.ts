/**
 * `node cli/topology/synthesize-command.ts FOLDER [HASH]`: writes the CloudFormation templates of all environments to
 * FOLDER, without validation. HASH is the release's content hash, and defaults to a placeholder. Run the command from
 * the project root.
 */

import { loadEnvironments } from '../../regions/environments.ts';
import { readImagePatch } from '../../regions/image-patch.ts';
import { reportConfigErrors } from '../project/report-errors.ts';
import { synthesizeUnchecked } from './synthesize-unchecked.ts';

const [folder, contentHash] = process.argv.slice(2);
if (folder === undefined) throw new RangeError('got no folder, allowed: FOLDER [HASH]');
void reportConfigErrors(() => synthesizeUnchecked(loadEnvironments(), folder, contentHash, readImagePatch('.')));
