/**
 * A process that logs like a service. `line-writer.ts LINES CHARACTERS` writes LINES messages of CHARACTERS characters
 * each.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { createLogger } from '../../../app/platform/log/log.ts';

const LINES_AT_ONCE = 20;
const PAUSE_MS = 10;

const [lines = 0, characters = 0] = process.argv.slice(2).map(Number);
const log = createLogger({ service: 'webhead' });
const message = 'x'.repeat(characters);
for (let line = 1; line <= lines; line += 1) {
  log.info(message);
  if (line % LINES_AT_ONCE === 0) await wait(PAUSE_MS);
}
