/** Bulk-loads a SQLite store with accounts and one session each, for benchmarks of large stores. */

import { createHash, randomBytes } from 'node:crypto';
import { sealHawkKey, storedTokenId } from '../../app/domain/accounts/sealing.ts';
import { deriveToken } from '../../app/domain/accounts/tokens.ts';
import type { AccountRow, Tables } from '../../app/storage/sql/schema.ts';
import { insertInBulk } from './insert-in-bulk.ts';

/** The Hawk credentials of a seeded session. */
interface SeededSession {
  /** 64 hex characters; the Hawk id. */
  readonly id: string;
  /** 64 hex characters; the Hawk key. */
  readonly key: string;
}

interface FillOptions {
  /** Path of the SQLite file, created when missing. No other process may write to it. */
  readonly file: string;
  readonly accounts: number;
  /**
   * The number of sessions that get working credentials, spread evenly across the accounts. The other sessions only
   * take up space.
   */
  readonly sessionsUsable: number;
  readonly progress: (text: string) => void;
}

/** Fills a new store, at about a million accounts in 20 s. The data is not durable until it returns. */
export async function fillStore(options: FillOptions): Promise<readonly SeededSession[]> {
  const { file, accounts, sessionsUsable, progress } = options;
  const now = Date.now();
  const usableEvery = Math.max(1, Math.floor(accounts / sessionsUsable));
  const credentials: SeededSession[] = [];
  await insertInBulk({ file, count: accounts, progress }, (index, insert) => {
    const session = index % usableEvery === 0 ? createUsableSession() : undefined;
    insert('accounts', accountRow(index, now));
    insert('sessions', sessionRow(index, { now, session }));
    if (session !== undefined) credentials.push(session.hawk);
  });
  return credentials;
}

/** Returns the email address of the seeded account with this zero-based index. */
export function seededEmail(index: number): string {
  return `filled${index}@example.org`;
}

/** Returns a deterministic hash. Keys derived from it are spread over the database indexes like real, random keys. */
function digest(kind: string, index: number): string {
  return createHash('sha256').update(`${kind} ${index}`).digest('hex');
}

function accountRow(index: number, now: number): AccountRow {
  const fillerHex = digest('account', index);
  return {
    uid: fillerHex.slice(0, 32),
    normalizedEmail: seededEmail(index),
    email: seededEmail(index),
    verified: 1,
    generation: now,
    keysChangedAt: now,
    createdAt: now,
    verifierVersion: 2,
    authSalt: fillerHex,
    // Realistic length, but not decryptable.
    sealedSecrets: `none.${fillerHex.repeat(4).slice(0, 248)}`,
    sealedEmailCode: `none.${fillerHex.repeat(2).slice(0, 88)}`,
    sealedUnlockCode: null,
    sealedSecurity: null,
    lockedAt: null,
    locale: 'en',
    deadAt: null,
    spelling: null,
    spellingGeneration: null,
  };
}

function sessionRow(
  index: number,
  { now, session }: { now: number; session?: ReturnType<typeof createUsableSession> | undefined },
): Tables['sessions'] {
  const filler = digest('session', index);
  return {
    storedId: filler,
    sealedHawkKey: filler.repeat(2).slice(0, 96),
    ...session?.stored,
    uid: digest('account', index).slice(0, 32),
    generation: now,
    createdAt: now,
    lastAccessAt: now,
    syncedAt: null,
    userAgent: 'Mozilla/5.0 (X11; Linux x86_64; rv:45.0) Gecko/20100101 Firefox/45.0',
    deviceId: null,
    clientId: null,
    scope: null,
    lineage: null,
    origin: null,
    deadAt: null,
  };
}

/** Returns the columns to store for a working session, and the credentials that its client would hold. */
function createUsableSession() {
  const { tokenId, hawkKey } = deriveToken('sessionToken', randomBytes(32));
  const id = tokenId.toString('hex');
  const stored = { storedId: storedTokenId(id), sealedHawkKey: sealHawkKey(hawkKey, id) };
  return { stored, hawk: { id, key: hawkKey.toString('hex') } };
}
