/** Entry point of the box (the single-host deployment). A release contains it as `box.js`. */

import { runBox } from './box.ts';

// These two variables are not settings, so they are removed before the box validates its BOX_* variables. `launchBox`
// sets the start time. BOX_STARTED_BY is the command that the user typed, and only `picl-idp start` sets it.
const { BOX_STARTED_AT = String(Date.now()), BOX_STARTED_BY = 'npm start --', ...environment } = process.env;

await runBox({
  release: import.meta.dirname,
  parameters: process.argv.slice(2),
  environment,
  startedAt: Number(BOX_STARTED_AT),
  startedBy: BOX_STARTED_BY,
});
