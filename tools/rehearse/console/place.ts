/** Where a running rehearsal is found from outside of its room. */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';

/** Only root may enter it. A machine of many cores has room for another rehearsal, which the variable gives a folder of its own. */
export const FOLDER = process.env['PICL_IDP_REHEARSAL'] ?? '/run/picl-idp-rehearsal';
const PID_FILE = join(FOLDER, 'pid');

export function writePid(pid: number): void {
  writeFileSync(PID_FILE, `${pid}\n`);
}

/** The process that holds the room. @throws Error when no rehearsal runs */
export function readPid(): number {
  try {
    const pid = Number(readFileSync(PID_FILE, 'utf8'));
    process.kill(pid, 0);
    return pid;
  } catch (cause) {
    throw new Error('no rehearsal runs here: npm run rehearse starts one', { cause });
  }
}

/**
 * Makes this process the one rehearsal of the folder. The kernel forgets an abstract socket with its process, however that ends.
 * @throws Error when another one is, also while that still makes its images
 */
export async function claimPlace(): Promise<void> {
  const claim = createServer((socket) => socket.destroy())
    .listen(`\0${FOLDER}`)
    .unref();
  await once(claim, 'listening').catch((cause: unknown) => {
    throw new Error('a rehearsal runs already, and a machine has room for one: end it by Ctrl-C there', { cause });
  });
}
