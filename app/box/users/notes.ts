/** The operator's notes on the users of external accounts, of whom the server knows only a uid. */

import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { ignoreMissing } from '../../platform/files/file-errors.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { decodeText, parseUserJson } from '../../platform/settings/user-json.ts';
import { sizeLimitFor } from '../backup/archive/manifest.ts';
import { withFileLock } from '../data-folder/file-lock.ts';

/** Every release backs up and restores the files in `secrets`, and rejects an archive with a new file elsewhere. */
export const USER_NOTES_FILE = 'secrets/user-notes.json';
const USER_NOTES_LOCK = 'user-notes';
/** A backup would leave out a larger file. */
const FILE_BYTES_MAX = sizeLimitFor(USER_NOTES_FILE) ?? 0;

export const userNotesSchema = z.object({ notes: z.record(z.string().regex(/^[0-9a-f]{32}$/), z.string()) });

/** By uid. */
export type UserNotes = ReadonlyMap<string, string>;

/** The notes are damaged or full. The message tells the operator what to do. */
export class NotesUnavailable extends Error {
  override readonly name = 'NotesUnavailable';
}

/** @throws NotesUnavailable */
export async function readNotes(folder: string): Promise<UserNotes> {
  const file = join(folder, USER_NOTES_FILE);
  try {
    const stats = await stat(file).catch(ignoreMissing);
    if (stats === undefined) return new Map();
    if (stats.size > FILE_BYTES_MAX) throw new RangeError(`it has more than ${FILE_BYTES_MAX} bytes`);
    const { notes } = userNotesSchema.parse(parseUserJson(decodeText(await readFile(file))));
    return new Map(Object.entries(notes));
  } catch (cause) {
    const advice = 'Correct its permissions, copy it back from a backup, or delete it to start without notes.';
    throw new NotesUnavailable(`${file} is damaged or unreadable. ${advice}`, { cause });
  }
}

/** An empty note removes the user's note. A damaged file is left as it is. @throws NotesUnavailable */
export function writeNote(folder: string, uid: string, note: string): Promise<void> {
  return withFileLock(join(folder, USER_NOTES_LOCK), async () => {
    const notes = new Map(await readNotes(folder));
    if (note === '') notes.delete(uid);
    else notes.set(uid, note);
    const text = JSON.stringify({ notes: Object.fromEntries(notes) });
    if (Buffer.byteLength(text) > FILE_BYTES_MAX)
      throw new NotesUnavailable(
        `The notes have reached ${FILE_BYTES_MAX / 1024} KiB in total. Shorten or remove some.`,
      );
    await writeSecretFile(join(folder, USER_NOTES_FILE), text, { replace: true });
  });
}
