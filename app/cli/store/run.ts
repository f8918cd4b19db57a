/** Runs `picl-idp store move`: checks the secrets, opens both stores, and prints the progress and the result. */

import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { KEYRING } from '../../box/backup/contents/secret-files.ts';
import { MYSQL_STORE_FILE, openDataFolder } from '../../box/data-folder/data-folder.ts';
import { adoptDatabase } from '../../box/mysql/ownership.ts';
import { trackNewFiles } from '../../platform/files/file-owner.ts';
import { type Output, progressLine } from '../../platform/terminal/output.ts';
import { readKeyring } from '../../services/dbwriter/keyring.ts';
import { logInToMysql } from '../../storage/mysql/connection-file.ts';
import * as identities from '../../store-move/identity.ts';
import { moveStore, undoMove } from '../../store-move/move.ts';
import { estimatePause } from '../../store-move/pause.ts';
import type { Progress, SyncMove, Totals } from '../../store-move/ports.ts';
import { defaultDataFolder, type Endpoint } from '../options.ts';
import { type CheckoutStores, NO_CHECKOUT, type OpenedStore, openStoreByName, type StoreName } from './open.ts';

export interface MoveCommandOptions {
  readonly from: StoreName;
  readonly to?: StoreName | undefined;
  readonly data?: string;
  readonly open: boolean;
  readonly overwrite: boolean;
  readonly overwriteSync?: boolean;
  readonly undo: boolean;
  readonly estimate?: boolean;
  readonly contact?: Endpoint;
  readonly json: boolean;
}

/** Without a terminal, progress is printed as lines, at this interval. */
const LINE_INTERVAL_MS = 5000;
const STEP_TEXTS = {
  prepare: 'closing the target',
  pause: 'pausing writes to the source',
  copy: 'copying',
  verify: 'verifying',
  open: 'marking the source as moved, and opening the target',
};

export async function moveAndPrint(options: MoveCommandOptions, output: Output, checkout = NO_CHECKOUT): Promise<void> {
  const { contact, undo, json } = options;
  const { from, to } = resolveNames(options, checkout);
  checkOptions({ ...options, from, to }, checkout);
  const folder = options.data ?? (from.kind === 'box' || to?.kind === 'box' ? defaultDataFolder() : undefined);
  const box = folder === undefined ? undefined : await identities.readBoxIdentity(resolve(folder));
  const identity = to === undefined || undo ? undefined : await checkIdentity({ from, to, box }, checkout, output);

  await using cleanup = new AsyncDisposableStack();
  const data = box && (await lockBox(box.owner, cleanup));
  const context = { data, contact, cleanup, checkout, onNotice: (text: string) => output.error(text) };
  const source = await openStoreByName(from, { ...context, mustExist: true });
  if (identity !== undefined) await identities.assertKeyringOpens(source, identity, context.onNotice);
  if (to === undefined) return await undoAndPrint({ source, json }, output);
  const target = await openStoreByName(to, { ...context, mustExist: undo });
  const sync = await checkout.openSync({ from, to, source, target }, context).catch((error: unknown) => {
    if (undo) output.error('To reopen only the source, omit --to. Repeat the undo with --to later.');
    throw error;
  });
  if (undo) return await undoAndPrint({ source, target, sync, json }, output);

  checkClusterHost(identity, target);
  await printPause({ source, target, sync }, options, output);
  if (options.estimate) return;
  const { onProgress, end } = createProgressPrinter(json, output);
  const accountsHost = identity?.host ?? source.accountsHost;
  const move = moveStore({ ...options, source, target, sync, accountsHost, now: Date.now, onProgress });
  const { state, totals } = await move.finally(end).catch(async (error: unknown) => {
    if ((await source.readMarker().catch(() => undefined))?.state === 'paused')
      output.error(`${source.name} stays paused. Run the move again to resume it, or with --undo.`);
    else if ((await target.readMarker().catch(() => undefined))?.state === 'reserved')
      output.error(`${target.name} stays closed. Run the move again to resume it, or with --undo.`);
    throw error;
  });
  const hint = state === 'moved' && box !== undefined ? await switchBox(box.owner, to, target) : '';
  const result = { from: source.name, to: target.name, state, totals };
  output.log(json ? JSON.stringify(result) : describeResult(result) + hint);
}

/** Prints the expected pause on request, and before a move through a tunnel. */
async function printPause(
  { source, target, sync }: { source: OpenedStore; target: OpenedStore; sync: SyncMove | undefined },
  { estimate: isRequested, json }: MoveCommandOptions,
  output: Output,
): Promise<void> {
  const tunnels = [source, target].filter(({ isTunneled }) => isTunneled).length;
  const tunneledSyncBytes = sync?.tunneledBytes() ?? 0;
  const isTunneled = tunnels > 0 || tunneledSyncBytes > 0;
  // A source with a marker is paused already, or cannot be moved.
  if (!isRequested && (!isTunneled || (await source.readMarker()) !== undefined)) return;
  const { seconds, text } = estimatePause({ rows: await source.estimateRows(), tunnels, tunneledSyncBytes });
  if (isRequested) output.log(json ? JSON.stringify({ seconds, isTunneled }) : text);
  else output.error(text);
}

function resolveNames({ from, to }: MoveCommandOptions, { resolveName }: CheckoutStores) {
  return { from: resolveName(from), to: to && resolveName(to) };
}

function checkOptions(options: MoveCommandOptions, checkout: CheckoutStores): void {
  const { from, to, contact, undo, open, estimate } = options;
  if (to === undefined && !undo) throw new Error('--to is missing');
  if (isDeepStrictEqual(from, to)) throw new Error('--from and --to name the same store');
  if (
    contact !== undefined &&
    [from, to].filter((name) => name?.store === 'cassandra' || name?.kind === 'ring').length !== 1
  )
    throw new Error('--contact needs exactly one Cassandra store of the form env:NAME or ring:FILE');
  if (from.kind !== 'env' || to?.kind !== 'env' || from.argument !== to.argument || !open || estimate) return;
  // Opening and undoing each close one of the environment's stores, which its services must have left by then.
  const remaining = undo ? from.store : to.store;
  if (checkout.servingStore(from.argument) === remaining) return;
  const steps = `${undo ? '' : 'run this with --no-open, '}deploy ${from.argument} with store: '${remaining}'`;
  throw new Error(`this would close the store that the services use: first ${steps}`);
}

async function undoAndPrint(
  { source, target, sync, json }: { source: OpenedStore; target?: OpenedStore; sync?: SyncMove; json: boolean },
  output: Output,
): Promise<void> {
  const state = (await undoMove(source, target, sync)) ? 'undone' : 'unchanged';
  const text = state === 'undone' ? `The move is undone: ${source.name} is open.` : 'There is no move to undo.';
  output.log(json ? JSON.stringify({ from: source.name, to: target?.name, state }) : text);
}

/** Records for the box and its backups whether the accounts are in MySQL. @returns a line on how to start the box. */
async function switchBox(folder: string, { kind, argument }: StoreName, { mysql }: OpenedStore): Promise<string> {
  if (kind !== 'box' && kind !== 'mysql') return '';
  if (mysql === undefined) await rm(join(folder, MYSQL_STORE_FILE), { force: true });
  else await adoptMovedDatabase(folder, mysql);
  return `\nStart the box with ${kind === 'box' ? `--store ${argument}` : `--mysql ${resolve(argument)}`}`;
}

/** Writes the canary value, so that the box recognizes the database even if it has no accounts. */
async function adoptMovedDatabase(folder: string, mysql: NonNullable<OpenedStore['mysql']>): Promise<void> {
  const { keyring } = await readKeyring(`file:${join(folder, KEYRING)}`);
  const connection = await logInToMysql(mysql);
  await adoptDatabase(folder, { ...mysql, connection }, keyring).finally(connection.close);
}

function describeResult({
  from,
  to,
  state,
  totals,
}: Record<'from' | 'to' | 'state', string> & { totals: Totals }): string {
  const width = Math.max(...Object.keys(totals).map(({ length }) => length));
  return [
    ...Object.entries(totals).map(
      ([kind, { count, digest }]) => `${kind.padEnd(width)} ${String(count).padStart(10)}  ${digest}`,
    ),
    state === 'verified'
      ? 'The copy is verified, and writes stay paused. Run this again without --no-open, or with --undo.'
      : `The accounts are in ${to}. The old data stays in ${from}, which is marked as moved.`,
  ].join('\n');
}

/** A MySQL or ring file has no secrets of its own. It belongs to the box, if there is one. */
async function checkIdentity(
  { from, to, box }: { from: StoreName; to: StoreName; box: identities.Identity | undefined },
  checkout: CheckoutStores,
  output: Output,
): Promise<identities.Identity | undefined> {
  if (to.kind === 'env' && from.kind !== 'env' && box === undefined)
    throw new Error(
      `--data is missing: name the source's box, so that its secrets can be compared with ${to.argument}`,
    );
  const identityOf = (name: StoreName) =>
    name.kind === 'env' ? checkout.readIdentity(name.argument, name === to) : box;
  const source = await identityOf(from);
  const target = await identityOf(to);
  if (source !== undefined && target !== undefined) identities.assertSameIdentity(source, target);
  else output.error('Without --data, no secrets are compared: the services must keep their secrets and public URL.');
  return source;
}

/** Skips the check for `localhost`, the default host of a ring file. */
function checkClusterHost(identity: identities.Identity | undefined, target: OpenedStore): void {
  const { name: owner, accountsHost: host = 'localhost' } = target;
  if (identity !== undefined && host !== 'localhost') identities.assertSameHost(identity, { owner, host });
}

async function lockBox(folder: string, cleanup: AsyncDisposableStack) {
  process.umask(0o077);
  cleanup.defer(trackNewFiles(folder));
  const data = await openDataFolder(folder).catch((error: Error) => {
    if ((error.cause as Error | undefined)?.name !== 'LockHeld') throw error;
    throw new Error(`a box, a restore or another move is running on ${folder}: stop it first`);
  });
  cleanup.defer(data.unlock);
  return data;
}

export function createProgressPrinter(json: boolean, output: Output) {
  const line = progressLine({ json });
  let first = { step: '', rows: 0, at: 0 };
  let printedAt = 0;
  const onProgress = (progress: Progress) => {
    const { step, kind, rows, total } = { kind: '', rows: 0, total: 0, ...progress };
    const at = performance.now();
    const isNewStep = step !== first.step;
    if (isNewStep) first = { step, rows, at };
    if (!isNewStep && !line.isVisible && at - printedAt < LINE_INTERVAL_MS) return;
    printedAt = at;
    const msPerRow = (at - first.at) / (rows - first.rows);
    const secondsLeft = rows > first.rows ? Math.ceil((Math.max(0, total - rows) * msPerRow) / 1000) : undefined;
    if (json) return output.log(JSON.stringify({ ...progress, secondsLeft }));
    const estimate = secondsLeft === undefined ? '' : `, about ${secondsLeft} s left`;
    const text = STEP_TEXTS[step] + (kind && ` ${kind}: ${rows} of ${total} rows${estimate}`);
    return line.isVisible ? line.print(text) : output.error(text);
  };
  return { onProgress, end: line.end };
}
