/**
 * Reapplies the journal's deletions, verifications, password changes, security records and revocations of storage nodes to a
 * database that was restored from a backup. Replay is idempotent, and for accounts independent of order.
 */

import { securityVersion } from '../../domain/accounts/security.ts';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { forEachConcurrent } from '../../platform/concurrency/for-each-concurrent.ts';
import type { Clock } from '../../platform/concurrency/waiting.ts';
import { HOUR_MS } from '../../platform/durations.ts';
import type { AssignmentStore } from '../assignment-ports.ts';
import { StoreUnavailable } from '../errors.ts';
import type { AccountStore } from '../ports.ts';
import { OPERATOR } from '../ports.ts';
import { FORCED_RESET_SALT, type SealedAccountRecord } from '../records.ts';
import { type CredentialOperations, forWholeAccount, revokeServiceCredentials } from '../revoke-credentials.ts';
import type { JournalEntry } from './entries.ts';

/** Each conflict means that a concurrent replay stored an older version, and fewer than this many run at once. */
const ATTEMPTS_MAX = 64;
const ENTRIES_PER_REPORT = 1000;
/** Cassandra rejects write timestamps that are further in the future. */
const CLOCK_LEAD_MS_MAX = HOUR_MS;

interface ReplayDeps {
  readonly store: CredentialOperations &
    Pick<AssignmentStore, 'nodesOf' | 'updateNode'> &
    Pick<
      AccountStore,
      'sealedAccountByUid' | 'confirmedAccount' | 'deleteAccount' | 'markVerified' | 'setPassword' | 'setSecurity'
    >;
  readonly accountsHost: string;
  readonly now: () => number;
}

type ReplayOutcome = 'deleted' | 'verified' | 'mustReset' | 'secured';

interface JournalReplay {
  /** Applies one entry with `replayEntry`, and may retry. */
  readonly replay: (entry: JournalEntry) => Promise<ReplayOutcome | undefined>;
  readonly atOnce: number;
  readonly clock: Clock;
  readonly onProgress: (text: string) => void;
}

/**
 * Replays all entries, and then waits until the clock has passed their generations. A generation is the time at which a
 * password was set, and a later change must get a higher one than any host with a fast clock has issued.
 * @returns the numbers of changed accounts, as text
 */
export async function replayEntries(entries: AsyncIterable<JournalEntry>, options: JournalReplay): Promise<string> {
  const { replay, atOnce, clock, onProgress } = options;
  const changed: Partial<Record<ReplayOutcome, Set<string>>> = {};
  let entryCount = 0;
  let highestGeneration = 0;
  // A node is written without a condition, so two of its entries must not race.
  const nodeRevocations: JournalEntry[] = [];
  await forEachConcurrent(entries, { atOnce }, async (entry) => {
    if (entry.kind === 'nodeRevocation') return void nodeRevocations.push(entry);
    const outcome = await replay(entry);
    if (outcome !== undefined && 'uid' in entry) changed[outcome] = (changed[outcome] ?? new Set()).add(entry.uid);
    if ('generation' in entry) highestGeneration = Math.max(highestGeneration, entry.generation);
    entryCount += 1;
    if (entryCount % ENTRIES_PER_REPORT === 0) onProgress(`Replayed ${entryCount} journal entries so far.`);
  });
  // Of two entries for one revocation, the later one has the node's newer state.
  for (const entry of nodeRevocations.toReversed()) await replay(entry);
  const leadMs = Math.min(highestGeneration - clock.now(), CLOCK_LEAD_MS_MAX);
  if (leadMs > 0) {
    onProgress(`Waiting ${Math.ceil(leadMs / 1000)} s for the clock to pass the newest password change.`);
    await clock.sleep(leadMs);
  }
  const count = (outcome: ReplayOutcome) => changed[outcome]?.size ?? 0;
  return `deleted: ${count('deleted')}, verified: ${count('verified')}, requiring a password reset: ${count('mustReset')}, with newer security settings: ${count('secured')}`;
}

/**
 * @returns the change made, or undefined if the backup already has the change or lacks the account.
 * @throws StoreUnavailable
 */
export async function replayEntry(
  entry: JournalEntry,
  { store, accountsHost, now }: ReplayDeps,
): Promise<ReplayOutcome | undefined> {
  if (entry.kind === 'heartbeat') return undefined;
  if (entry.kind === 'nodeRevocation') return replayNodeRevocation(entry, store);
  const details: Record<string, number> = 'generation' in entry ? { generation: entry.generation } : {};
  // Clients may still hold certificates and access tokens that were issued before this event.
  await revokeServiceCredentials(store, { ...entry, details }, accountsHost);
  const account = await store.sealedAccountByUid(entry.uid, OPERATOR);
  if (account === undefined) return undefined;
  const events = [] as const;
  switch (entry.kind) {
    case 'delete': {
      // Publish the event again. Services that consume account events may have missed the last deletions, and would
      // otherwise keep those users' data.
      const deleteEvents = [{ kind: 'delete', uid: entry.uid, at: entry.at, details }] as const;
      // Use the current time, so that the deletion marker outlives a backup taken during the restore.
      const outcome = await store.deleteAccount(account, {
        deadAt: now(),
        onlyUnverified: false,
        events: deleteEvents,
      });
      return outcome === 'deleted' ? outcome : undefined;
    }
    case 'verified':
      // If the account stayed unverified, anyone could replace it by signing up with its email address.
      if (account.verified) return undefined;
      return (await store.markVerified(account, { unlock: false, events })) === 'verified' ? 'verified' : undefined;
    case 'security':
      return replaySecurity(entry, account, { store, accountsHost });
    case 'reset':
    case 'passwordChange':
      return forceReset(account, entry.generation, store);
  }
}

async function forceReset(
  account: SealedAccountRecord,
  laterGeneration: number,
  store: ReplayDeps['store'],
): Promise<'mustReset' | undefined> {
  const { generation, keysChangedAt, verifierVersion, sealedSecrets, authSalt } = account;
  if (generation >= laterGeneration || authSalt === FORCED_RESET_SALT) return undefined;
  // The journal does not have the new password, so invalidate the old one and force a reset. Keep the generation
  // (the password version), because the encryption of the keys depends on it. Nothing is signed for the account
  // until the reset assigns a new, time-based generation.
  const password = { generation, keysChangedAt, verifierVersion, sealedSecrets, authSalt: FORCED_RESET_SALT };
  const outcome = await store.setPassword(account, { seenGeneration: generation, password, events: [] });
  return outcome === 'set' ? 'mustReset' : undefined;
}

/** A compromised node must also stay closed and a lost one down, or their users would be assigned to them again. */
async function replayNodeRevocation(
  { node, at, closed, down }: Extract<JournalEntry, { kind: 'nodeRevocation' }>,
  store: ReplayDeps['store'],
): Promise<undefined> {
  const restored = (await store.nodesOf(SYNC_SERVICE)).find((candidate) => candidate.node === node);
  if (restored !== undefined && restored.revokedAt < at)
    await store.updateNode(SYNC_SERVICE, { node, revokedAt: at, closed, down });
}

/** Each entry has the whole record, so the highest version wins. */
async function replaySecurity(
  { uid, sealed: sealedSecurity, minGeneration: generation }: Extract<JournalEntry, { kind: 'security' }>,
  account: SealedAccountRecord,
  { store, accountsHost }: Omit<ReplayDeps, 'now'>,
): Promise<'secured' | undefined> {
  if (generation !== undefined)
    await forWholeAccount(store).endOlderCredentials(`${uid}@${accountsHost}`, { generation });
  let current: SealedAccountRecord | undefined = account;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    if (current === undefined || securityVersion(current.sealedSecurity) >= securityVersion(sealedSecurity))
      return undefined;
    const write = { seen: current.sealedSecurity, sealedSecurity, events: [] };
    if ((await store.setSecurity(account, write)) === 'set') return 'secured';
    current = await store.confirmedAccount(account, OPERATOR);
  }
  throw new StoreUnavailable(`the security record was modified concurrently ${ATTEMPTS_MAX} times: try again`);
}
