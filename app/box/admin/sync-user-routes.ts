/** The admin page's routes for the users of external accounts. */

import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import type { NodeWriter } from '../../dbwriter-protocol/table.ts';
import { uidOfUser } from '../../domain/assignments/account-users.ts';
import type { Log } from '../../platform/log/log.ts';
import { AllowListUnchanged, setAllowed } from '../users/allow-list.ts';
import { NotesUnavailable, readNotes, type UserNotes, writeNote } from '../users/notes.ts';
import { listUserPage, readAccessRules } from '../users/sync-users.ts';
import {
  type ActionResult,
  NOTE_CHARACTERS_MAX,
  type RejectedUser,
  type SyncUser,
  USER_ACTIONS,
  type UserAction,
  type UserPage,
} from './api.ts';
import type { RejectedUsers } from './rejected-users.ts';
import { AdminError, logChange, PAGE_SIZE, pageQuery, parseInput, uid } from './requests.ts';

/** Also accepts `UID@HOST`, and the quotes and comma that come along from `signedInUser.json`. */
const pastedUid = z
  .string()
  .transform((text) => uidOfUser(text.replace(/^[\s"]+|[\s",]+$/g, '')))
  .pipe(uid);
const actionBody = z.object({ action: z.enum(Object.keys(USER_ACTIONS) as UserAction[]), uid: pastedUid });

/** Bidirectional overrides could reorder the uid that follows a note. */
const UNPRINTABLE = /[\p{Cc}\p{Cs}\u202a-\u202e\u2066-\u2069]/u;
const noteText = z
  .string()
  .overwrite((text) => text.replace(/\s+/g, ' ').trim())
  .max(NOTE_CHARACTERS_MAX, `expected at most ${NOTE_CHARACTERS_MAX} characters`)
  .refine((text) => !UNPRINTABLE.test(text), 'expected text without control characters');
const noteBody = z.object({ uid, note: noteText });

interface SyncUserRouteOptions {
  /** The data folder. */
  readonly folder: string;
  readonly writer: NodeWriter;
  readonly rejectedUsers: RejectedUsers;
  readonly quotaBytes: number | null;
  readonly log: Log;
}

export function registerSyncUserRoutes(api: FastifyInstance, options: SyncUserRouteOptions): void {
  const { folder, writer, rejectedUsers, quotaBytes, log } = options;

  api.get('/users', async ({ query }): Promise<UserPage<SyncUser>> => {
    const { search, after } = parseInput(pageQuery, query);
    const { notes, warning } = await tryReadNotes(folder);
    const request = { search, after, limit: PAGE_SIZE, notes };
    return { ...(await listUserPage(writer, await readAccessRules(folder), request)), quotaBytes, warning };
  });

  api.post('/notes', async (request): Promise<ActionResult> => {
    const { uid, note } = parseInput(noteBody, request.body);
    const { outcome } = await logChange(log, { request, command: 'note', uid }, async () => {
      await writeNote(folder, uid, note).catch((error: unknown) => {
        throw error instanceof NotesUnavailable ? new AdminError(409, error.message) : error;
      });
      return { outcome: note === '' ? 'removed' : 'saved' };
    });
    return { message: `the note is ${outcome}` };
  });

  api.get('/rejected-users', async (): Promise<readonly RejectedUser[]> => {
    const { allowedUids } = await readAccessRules(folder);
    return rejectedUsers.list().filter((user) => !allowedUids.includes(user.uid));
  });

  api.post('/users', async (request): Promise<ActionResult> => {
    const { action, uid } = parseInput(actionBody, request.body);
    const { message } = await logChange(log, { request, command: action, uid }, () =>
      action === 'retire' ? retire(uid, options) : changeAccess(uid, action === 'allow', options),
    );
    rejectedUsers.remove(uid);
    return { message };
  });
}

/** Users must stay manageable while the notes are damaged. */
async function tryReadNotes(folder: string): Promise<{ readonly notes: UserNotes; readonly warning?: string }> {
  try {
    return { notes: await readNotes(folder) };
  } catch (error) {
    if (!(error instanceof NotesUnavailable)) throw error;
    return { notes: new Map(), warning: error.message };
  }
}

async function changeAccess(uid: string, isAllowed: boolean, { folder, writer }: SyncUserRouteOptions) {
  try {
    const { warning } = await setAllowed({ folder, uid, isAllowed, withWriter: (call) => call(writer) });
    const outcome = isAllowed ? 'allowed' : 'disallowed';
    return { outcome, message: warning === undefined ? outcome : `${outcome}. ${warning}` };
  } catch (error) {
    throw error instanceof AllowListUnchanged ? new AdminError(409, error.message) : error;
  }
}

async function retire(uid: string, { folder, writer }: SyncUserRouteOptions) {
  const { accountsHost } = await readAccessRules(folder);
  const { outcome } = await writer.retireUser({ email: `${uid}@${accountsHost}` });
  if (outcome === 'unknown-user') throw new AdminError(409, 'has never synced here, and so cannot be retired');
  return { outcome, message: outcome };
}
