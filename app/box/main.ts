/** Entry point of the box (the single-host deployment). */

import { runBox } from './box.ts';

// The launcher may pass its start time and command name. The defaults apply when the box is run directly.
const { BOX_STARTED_AT = String(Date.now()), BOX_STARTED_BY = 'npm start --', ...environment } = process.env;

await runBox({
  release: import.meta.dirname,
  parameters: process.argv.slice(2),
  environment,
  startedAt: Number(BOX_STARTED_AT),
  startedBy: BOX_STARTED_BY,
});
