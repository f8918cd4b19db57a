/**
 * The steps of a switchover and a promotion. Dbwriters stay on standby until the last step names their region, so an
 * interrupted command leaves writes closed, and a rerun completes it.
 */

import { sql } from 'kysely';
import { uidAfterLoss } from '../../../app/domain/assignments/least-uid.ts';
import { poll, systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { explain } from '../../../app/platform/text/explain.ts';
import { type ReplicationRow, readReplicationRow } from '../../../app/storage/mysql/replication/position.ts';
import { raiseSequences } from '../../../app/storage/mysql/sequences.ts';
import type { Sequences, SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { confirmByName, type Prompt } from '../../project/this-process.ts';

/** The MySQL servers of two regions. Both operations must be safe to repeat, also after an interruption. */
export interface Topology {
  readonly regions: readonly string[];
  /** How long the old writer may take to replicate again after a switchover. @default 30 s */
  readonly followTimeoutMs?: number;
  /** An operator's connection to a region: to the writer if the region has it, and otherwise to a replica. */
  connection(region: string): SqlConnection | Promise<SqlConnection>;
  /** Makes `to` writable once it has every commit of `from`, and makes `from` its replica. */
  switchover(regions: { from: string; to: string }): Promise<void>;
  /** Makes `to` writable with the commits that it has received. Stops the writes of `from` if `isReachable`. */
  failover(regions: { from: string; to: string; isReachable: boolean }): Promise<void>;
  /** @throws Error if `from` may still accept writes after a failover, and nothing else will stop it. */
  requireStandby?(from: string): Promise<void>;
  close(): Promise<void>;
}

interface Deps {
  readonly topology: Topology;
  readonly print: (line: string) => void;
  readonly prompt: Prompt;
  readonly now: () => number;
}

interface Result {
  readonly outcome: 'done' | 'already';
  readonly region: string;
  readonly epoch: number;
  /** After a promotion: the old writer's commits after this time may be lost. */
  readonly replicatedUntil?: string;
  readonly sequences?: Sequences;
}

/** How many message indexes a promotion skips. */
const MESSAGE_INDEX_GAP = 10_000_000;
const FOLLOW_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 500;

export async function switchover(region: string, deps: Deps): Promise<Result> {
  const { topology, print, now } = deps;
  const { from, source, target, isDone } = await survey(region, topology);
  if (source instanceof Error)
    throw new Error(`a switchover needs both regions (if ${from} is lost, use region promote)`, { cause: source });
  if (!isDone) await topology.switchover({ from, to: region });
  // A failover may have made the region writable, and lost the last uids that the old writer assigned.
  if (!isDone && target.isWritable) await skipSequences(region, target, deps);
  const epoch = isDone ? target.epoch : await openWrites(region, deps);
  print(`Waiting for ${from} to replicate from ${region}.`);
  const timeoutMs = topology.followTimeoutMs ?? FOLLOW_TIMEOUT_MS;
  // The old writer may be restarting.
  const isFollowing = async () => (await inspect(from, topology).catch(() => source)).epoch >= epoch;
  if (!(await poll({ clock: { ...systemClock, now }, timeoutMs, intervalMs: POLL_INTERVAL_MS }, isFollowing, Boolean)))
    throw new Error(`${region} has the writer, but ${from} does not replicate from it: check its replica status`);
  return { outcome: isDone ? 'already' : 'done', region, epoch };
}

export async function promote(region: string, deps: Deps): Promise<Result> {
  const { topology, print, prompt, now } = deps;
  const { from, source, target, isDone } = await survey(region, topology);
  const isReachable = !(source instanceof Error);
  if (!isReachable) print(`${explain(source)}. If it is only cut off, it still accepts writes, which will be lost.`);
  if (isDone) {
    if (isReachable && source.isWritable) await topology.failover({ from, to: region, isReachable });
    await topology.requireStandby?.(from);
    return { outcome: 'already', region, epoch: target.epoch };
  }
  const replicatedUntil = new Date(target.micros / 1000).toISOString();
  const ageSeconds = Math.max(0, Math.round(now() / 1000 - target.micros / 1e6));
  print(`${region} has the writes of ${from} up to ${replicatedUntil}, ${ageSeconds} s ago.`);
  print(
    'Later sign-ups, password changes, sign-outs and deletions may be lost, so revoked credentials may work again.',
  );
  print('Second factors, used codes, recovery keys and operator locks can go back to that time.');
  if (isReachable && !target.isWritable)
    print(`${from} is reachable: npx picl-idp region switchover ${region} would lose nothing.`);
  await confirmByName(prompt, 'promote', region);
  await topology.failover({ from, to: region, isReachable });
  const sequences = await skipSequences(region, target, deps);
  const epoch = await openWrites(region, deps);
  print(`Keep clients away from ${from} until it has rejoined as a replica: see docs/operations/region-failures.md.`);
  return { outcome: 'done', region, epoch, replicatedUntil, sequences };
}

async function skipSequences(
  region: string,
  target: ReplicationRow,
  { topology, print, now }: Deps,
): Promise<Sequences> {
  const connection = await topology.connection(region);
  const { rows } = await sql<Sequences>`select value as uid,
    (select coalesce(max(\`index\`), 0) from deviceCommands) as messageIndex
    from counters where name = 'uid'`.execute(connection.database);
  const sequences = sequencesAfterPromotion(rows[0] as Sequences, Math.max(now(), Math.ceil(target.micros / 1000)));
  print(`Raising Sync uids above ${sequences.uid}, and message indexes above ${sequences.messageIndex}.`);
  await raiseSequences(connection, sequences);
  return sequences;
}

/** Returns values that the old writer cannot have reached. @param now ms since 1970 */
export function sequencesAfterPromotion({ uid, messageIndex }: Sequences, now: number): Sequences {
  // The time in µs is also above the indexes of messages that were already delivered and deleted.
  return { uid: uidAfterLoss(uid, now), messageIndex: Math.max(messageIndex, now * 1000) + MESSAGE_INDEX_GAP };
}

async function survey(region: string, topology: Topology) {
  const from = topology.regions.find((name) => name !== region);
  if (from === undefined || !topology.regions.includes(region))
    throw new Error(`region: got ${region}, allowed: ${topology.regions.join(', ')}`);
  const [target, source] = await Promise.all([
    inspect(region, topology),
    inspect(from, topology).catch((error: Error) => error),
  ]);
  if (target.isWritable && !(source instanceof Error) && source.epoch > target.epoch)
    throw new Error(`${from} has replaced ${region} as the writer: ${region} must first rejoin as a replica`);
  return { from, source, target, isDone: target.isWritable && target.region === region };
}

export async function inspect(region: string, topology: Topology): Promise<ReplicationRow & { isWritable: boolean }> {
  try {
    const { database } = await topology.connection(region);
    const { rows } = await sql<{ closed: number }>`select @@read_only or @@innodb_read_only as closed`.execute(
      database,
    );
    return { ...(await readReplicationRow(database)), isWritable: rows[0]?.closed === 0 };
  } catch (cause) {
    throw new Error(`MySQL in ${region} cannot be read`, { cause });
  }
}

/** The new epoch is at least the time in seconds, so it also exceeds an epoch that never reached this server. */
async function openWrites(region: string, { topology, print }: Deps): Promise<number> {
  const { database } = await topology.connection(region);
  print(`Opening writes in ${region}.`);
  await sql`update replication set region = ${region}, epoch = greatest(epoch + 1, unix_timestamp())`.execute(database);
  return (await readReplicationRow(database)).epoch;
}
