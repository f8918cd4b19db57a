/** Entry point of the mail sink as a process of its own. */

import { runService } from '../../platform/process/lifecycle.ts';
import { startMailSink } from './start.ts';

await runService({ name: 'mail-sink', logLevel: process.env['MAIL_SINK_LOG_LEVEL'], start: startMailSink });
