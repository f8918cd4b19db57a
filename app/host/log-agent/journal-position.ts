/**
 * Rewinds the systemd journal cursor of the log agent (rsyslogd). The agent may save its cursor before the last entries
 * are acknowledged, so those entries must be resent after a restart.
 */

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import * as z from 'zod';
import { writeFileAtomically } from '../../platform/files/atomic-file.ts';

const JOURNALCTL_TIMEOUT_MS = 30_000;
/** Requesting one small field keeps the output short. journalctl always includes the cursor. */
const SMALL_FIELD = 'PRIORITY';

/**
 * A word appended to the cursor file to mark it as already rewound. rsyslogd reads only the file's first word, and
 * drops the marker when it rewrites the file.
 */
const REWOUND_MARKER = 'set-back';

const entrySchema = z.object({ __CURSOR: z.string().regex(/^[\w;=]{1,256}$/) });
const execFileAsync = promisify(execFile);

/**
 * Rewinds the cursor so that the last `lines` entries are resent. Call it only while rsyslogd is stopped. Repeated
 * calls have no effect until rsyslogd has advanced the cursor.
 * @param file contains the journal cursor. A missing file is ignored.
 * @param folder the journal directory. Defaults to the system journal.
 * @throws if the journal cannot be read.
 */
export async function rewindJournal(file: string, { lines, folder }: { lines: number; folder?: string }) {
  const [cursor = '', marker] = (await readFile(file, 'utf8').catch(() => '')).trim().split(' ');
  if (cursor === '' || marker === REWOUND_MARKER) return;
  // Read one extra entry: the output starts at the cursor, and rsyslogd resumes after the saved cursor.
  const { stdout } = await execFileAsync(
    'journalctl',
    [
      ...(folder === undefined ? [] : [`--directory=${folder}`]),
      '--quiet',
      `--cursor=${cursor}`,
      '--reverse',
      `--lines=${lines + 1}`,
      '--output=json',
      `--output-fields=${SMALL_FIELD}`,
    ],
    { timeout: JOURNALCTL_TIMEOUT_MS },
  );
  const oldestEntry = stdout.trim().split('\n').at(-1) ?? '';
  if (oldestEntry === '') return;
  const rewoundCursor = entrySchema.parse(JSON.parse(oldestEntry)).__CURSOR;
  await writeFileAtomically(file, `${rewoundCursor} ${REWOUND_MARKER}\n`, { mode: 0o600, isOnlyWriter: true });
}
