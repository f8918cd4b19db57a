/**
 * Moves all records from one store to another. The markers in the two stores hold all state, so a move can be
 * interrupted anywhere. The source is marked as moved before the target opens: both are never writable at once.
 */

import { randomUUID } from 'node:crypto';
import { RETIRED_GENERATION } from '../domain/assignments/decide-user.ts';
import { SERVICE_PATTERNS } from '../domain/assignments/services.ts';
import { describeMarker, isSource, type MoveMarker } from '../storage/move-marker.ts';
import { revokeServiceCredentials } from '../storage/revoke-credentials.ts';
import { type MovableStore, type Progress, pagesOf, type SyncMove, type Totals } from './ports.ts';
import { expiryOf, KINDS, type Kind, type Records } from './records.ts';
import { verify } from './verify.ts';

export interface MoveOptions {
  readonly source: MovableStore;
  readonly target: MovableStore;
  /** @default - Sync data stays where it is */
  readonly sync?: SyncMove | undefined;
  /** If false, stops after the verification, with both stores read-only. A later call opens the target. */
  readonly open: boolean;
  /** Allows erasing a target that an earlier move marked as moved. */
  readonly overwrite: boolean;
  /** Also allows erasing the Sync data that the target's former users left on its node. @default false */
  readonly overwriteSync?: boolean;
  /** The host in `UID@HOST`. It may be unknown for a SQL source, which has already applied its events. */
  readonly accountsHost: string | undefined;
  readonly now: () => number;
  readonly onProgress: (progress: Progress) => void;
}

/** Starts or resumes a move. @returns the totals, unless an earlier call verified them. */
export async function moveStore(options: MoveOptions): Promise<{ state: 'verified' | 'moved'; totals: Totals }> {
  const { source, target, onProgress } = options;
  const ofSource = await source.readMarker();
  const ofTarget = await target.readMarker();
  if (ofSource?.state === 'moved' && ofSource.peer === target.name && !ofTarget && !(await isEmpty(target)))
    return { state: 'moved', totals: {} };
  if (ofSource !== undefined && !(isSource(ofSource) && ofSource.id === ofTarget?.id)) throw refusal(source, ofSource);

  let marker = ofSource !== undefined && ofTarget !== undefined ? ofTarget : await startMarker(ofTarget, options);
  let totals: Totals = {};
  if (marker.state === 'reserved') marker = await prepare(marker, options);
  assertSyncUnchanged(marker, ofSource, options);
  if (marker.state === 'filling') totals = await copyAndVerify(marker, options);
  // A command that was suspended loses its lock, and another one may then have reopened the source.
  if ((await source.readMarker())?.id !== marker.id)
    throw new Error(`another command undid the move of ${source.name}: run this one with --undo, and start again`);
  if (ofSource?.state !== 'moved') {
    await target.setMarker({ ...marker, state: 'verified' });
    await completeTarget(options);
    if (!options.open) return { state: 'verified', totals };
  }
  onProgress({ step: 'open' });
  await source.setMarker({ id: marker.id, startedAt: marker.startedAt, state: 'moved', peer: target.name });
  await target.setMarker(undefined);
  return { state: 'moved', totals };
}

/**
 * Makes the source writable again, and removes the copy.
 * @param target may be omitted if it is unreachable. Its copy can then never be opened.
 * @returns false if there was nothing to undo.
 */
export async function undoMove(source: MovableStore, target?: MovableStore, sync?: SyncMove): Promise<boolean> {
  const ofSource = await source.readMarker();
  const ofTarget = await target?.readMarker();
  if (ofSource?.state === 'moved')
    throw new Error(`${source.name} is already marked as moved to ${ofSource.peer}: finish the move, then move back`);
  if (ofSource !== undefined && !isSource(ofSource)) throw refusal(source, ofSource);
  const copy = ofTarget === undefined || isSource(ofTarget) ? undefined : ofTarget;
  if (target && copy && copy.id !== ofSource?.id && copy.peer !== source.name) throw refusal(target, copy);

  // With another id, the move cannot be resumed once the source may have changed.
  if (ofSource !== undefined) await source.setMarker({ ...ofSource, id: randomUUID() });
  const reopenSource = async () => {
    if (ofSource !== undefined) await source.setMarker(undefined);
  };
  if (target && copy) await removeCopy(copy, { target, sync }, reopenSource);
  else await reopenSource();
  return ofSource !== undefined || copy !== undefined;
}

async function removeCopy(
  copy: MoveMarker,
  { target, sync }: Pick<MoveOptions, 'target' | 'sync'>,
  reopenSource: () => Promise<void>,
): Promise<void> {
  const hasCopied = copy.state !== 'reserved';
  const closed: MoveMarker = hasCopied ? { ...copy, state: 'filling' } : copy;
  if (hasCopied) {
    await target.setMarker(closed);
    // The source's assignments say which uids were copied, so they must not have changed yet.
    await sync?.eraseCopy();
  }
  await reopenSource();
  if (hasCopied) await target.clear();
  await sync?.restoreNodes(closed);
  await target.setMarker(copy.previous);
}

/** A paused box does not start, but its storage service can be run by itself between two runs of the command. */
function assertSyncUnchanged(marker: MoveMarker, ofSource: MoveMarker | undefined, { sync }: MoveOptions): void {
  if (ofSource?.state === 'moved' || marker.syncVersion === sync?.version) return;
  throw new Error(
    "the source's Sync data or the target's sync setting has changed since the move began: run this command with --undo, and start again",
  );
}

/** Checks that a move can start. @returns the target's first marker. */
async function startMarker(found: MoveMarker | undefined, options: MoveOptions): Promise<MoveMarker> {
  const { source, target, sync, overwrite, overwriteSync, now } = options;
  if (found?.state === 'reserved' && found.peer === source.name) return found;
  if (found !== undefined && found.state !== 'moved') throw refusal(target, found);
  if (await isEmpty(source)) throw new Error(`${source.name} has no accounts and no Sync users: check --from`);
  if (found === undefined) await assertEmpty(options);
  else if (!overwrite && !(await isEmpty(target)))
    throw new Error(
      `${target.name} still has the data that was moved to ${found.peer}: use an empty target, or back this one up and pass --overwrite to erase it`,
    );
  // Two stores that allocate uids on one node would give different users the same uid.
  else if (sync?.isKnownToSource === false && !overwriteSync)
    throw new Error(
      `the accounts that were moved to ${found.peer} may still sync with ${sync.nodes.join(' or ')}: drain and remove each such node there, then pass --overwrite-sync to erase their data on it`,
    );
  return { id: randomUUID(), state: 'reserved', peer: source.name, startedAt: now(), previous: found };
}

/** Closes and clears the target, and pauses the source. */
async function prepare(reserved: MoveMarker, options: MoveOptions): Promise<MoveMarker> {
  const { source, target, sync, onProgress } = options;
  const marker = { ...reserved, ...(await sync?.nodesOf(reserved)), syncVersion: sync?.version };
  onProgress({ step: 'prepare' });
  await target.setMarker(marker);
  await target.settle();
  // A user may have signed up just before the target closed.
  if (marker.previous === undefined) await assertEmpty(options);
  const areAccountsReturning = marker.previous !== undefined && sync?.isKnownToSource;
  if (!areAccountsReturning) await sync?.eraseTargetUsers();
  await target.clear();
  onProgress({ step: 'pause' });
  await source.setMarker({ id: marker.id, startedAt: marker.startedAt, state: 'paused', peer: target.name });
  await source.settle();
  const filling = { ...marker, state: 'filling' } as const;
  await target.setMarker(filling);
  return filling;
}

async function copyAndVerify(marker: MoveMarker, options: MoveOptions): Promise<Totals> {
  const { target, sync, now, onProgress } = options;
  const source = (await sync?.relocate(marker)) ?? options.source;
  const total = await source.estimateRows();
  let progress = marker.progress ?? { kind: String(KINDS[0]), after: undefined, rows: 0 };
  for (const [index, kind] of KINDS.entries()) {
    if (kind !== progress.kind) continue;
    for await (const { records, rows, next } of pagesOf(source, kind, progress.after)) {
      const nextKind = next === undefined ? (KINDS[index + 1] ?? 'none') : kind;
      progress = { kind: nextKind, after: next, rows: progress.rows + rows };
      const unexpired = records.filter((record) => expiryOf(kind, record) > marker.startedAt);
      await target.write(kind, unexpired, { ...marker, progress });
      onProgress({ step: 'copy', kind, rows: progress.rows, total: Math.max(total, progress.rows) });
    }
  }
  let verified = 0;
  const onRows = (kind: Kind, rows: number) => {
    verified += rows;
    onProgress({ step: 'verify', kind, rows: verified, total: progress.rows });
  };
  const totals = await verify(source, target, { now, onRows });
  return { ...totals, ...(await sync?.copyAndVerify({ ...marker, progress }, onProgress)) };
}

/** Sets the counters, and applies undelivered revocations, because the target may have no event relay. Idempotent. */
async function completeTarget({ source, target, accountsHost }: MoveOptions): Promise<void> {
  await target.raiseSequences(await source.sequences());
  if (accountsHost !== undefined)
    for await (const { records } of pagesOf(target, 'events'))
      for (const event of records) await revokeServiceCredentials(target.assignments, event, accountsHost);
  for (const service of Object.keys(SERVICE_PATTERNS)) await target.assignments.recountNodes({ service });
}

/** @param ownNodes retired users do not count if they have data only on these nodes. Every smoke test leaves one. */
export async function isEmpty(store: MovableStore, ownNodes?: readonly string[]): Promise<boolean> {
  const isLeftover = ({ current, left }: Records['users']) =>
    ownNodes !== undefined &&
    current.generation === RETIRED_GENERATION &&
    [current, ...left].every(({ node }) => node === '' || ownNodes.includes(node));
  for await (const { records } of pagesOf(store, 'accounts')) if (records.length > 0) return false;
  for await (const { records } of pagesOf(store, 'users')) if (!records.every(isLeftover)) return false;
  return true;
}

async function assertEmpty({ target, sync }: MoveOptions): Promise<void> {
  if (!(await isEmpty(target, sync?.nodes)))
    throw new Error(`${target.name} is not empty: it has accounts or Sync users, and two stores cannot be merged`);
}

function refusal({ name }: MovableStore, marker: MoveMarker): Error {
  if (marker.state === 'moved') return new Error(`${name}: ${describeMarker(marker)}`);
  const [from, to] = isSource(marker) ? [name, marker.peer] : [marker.peer, name];
  return new Error(`another move, from ${from} to ${to}, is unfinished or partly undone: finish or undo it first`);
}
