/** Entry point of the keysigner as a process of its own. */

import { runService } from '../../platform/process/lifecycle.ts';
import { startKeysigner } from './start.ts';

await runService({ name: 'keysigner', logLevel: process.env['KEYSIGNER_LOG_LEVEL'], start: startKeysigner });
