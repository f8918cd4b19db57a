/** Entry point of the storage service as a process of its own. */

import { runService } from '../../platform/process/lifecycle.ts';
import { startSyncstorage } from './start.ts';

await runService({ name: 'syncstorage', logLevel: process.env['SYNCSTORAGE_LOG_LEVEL'], start: startSyncstorage });
