/** Entry point of the token server as a process of its own. */

import { runService } from '../../platform/process/lifecycle.ts';
import { startTokenserver } from './start.ts';

await runService({ name: 'tokenserver', logLevel: process.env['TOKENSERVER_LOG_LEVEL'], start: startTokenserver });
