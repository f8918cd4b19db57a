/** Entry point of the dbwriter as a process of its own. */

import { runService } from '../../platform/process/lifecycle.ts';
import { startDbwriter } from './start.ts';

await runService({ name: 'dbwriter', logLevel: process.env['DBWRITER_LOG_LEVEL'], start: startDbwriter });
