/**
 * `node cli/topology/synthesize-command.ts FOLDER [HASH]`: synthesizes all environments without validation. Run it
 * from the project root.
 */

import { loadEnvironments } from '../../regions/environments.ts';
import { reportConfigErrors } from '../report-errors.ts';
import { synthesizeUnchecked } from './synthesize-unchecked.ts';

const [folder, contentHash] = process.argv.slice(2);
if (folder === undefined) throw new RangeError('got no folder, allowed: FOLDER [HASH]');
void reportConfigErrors(() => synthesizeUnchecked(loadEnvironments(), folder, contentHash));
