/** Whether a ring node may start on the volume that it was given: its own, mounted, and not away for too long. */

import { existsSync } from 'node:fs';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { RingNodeConfig } from '../config.ts';
import { readIfThere, writeConfiguration } from './files.ts';
import { readJoinMode, streamsFirst } from './joining.ts';
import { awaitsRestore } from './restored.ts';

/**
 * A node that was away for longer may hold rows that were deleted since. Other nodes drop the tombstones after ten days, the grace
 * that tables have by default. One day less, since the returning node must still be repaired.
 */
export const AWAY_DAYS_MAX = 9;
const DAY_MS = 86_400_000;
/** Clocks of machines differ by milliseconds. The timestamps of a clock this far behind would lose against all stored ones. */
const CLOCK_BEHIND_MS_MAX = 3_600_000;

const IDENTITY_FILE = 'ring-node.json';
const LAST_SEEN_FILE = 'last-seen';

const RENDER = 'cassandra-node configuration render';
const LET_IN = `look in docs/ring-operation.md what may come back, then run \`${RENDER} --though-away\``;

const identitySchema = z.strictObject({
  name: z.string(),
  cluster: z.string(),
  dataCentre: z.string(),
  rack: z.string(),
});
type VolumeIdentity = z.infer<typeof identitySchema>;

type StartRefusedCode =
  | 'NOT_MOUNTED'
  | 'OTHER_NODE'
  | 'UNKNOWN_DATA'
  | 'NO_ROWS'
  | 'RESTORED'
  | 'UNREADABLE'
  | 'AWAY_TOO_LONG'
  | 'CLOCK_BEHIND';

/** The node must not start now. The message says what to do. */
export class StartRefused extends Error {
  override readonly name = 'StartRefused';
  readonly code: StartRefusedCode;
  constructor(code: StartRefusedCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** The settings that say which volume it is, and whose. */
export type VolumeConfig = Pick<
  RingNodeConfig,
  | 'RING_NODE_NAME'
  | 'RING_NODE_CLUSTER'
  | 'RING_NODE_DATA_CENTRE'
  | 'RING_NODE_RACK'
  | 'RING_NODE_DATA_FOLDER'
  | 'RING_NODE_VOLUME'
>;

interface VolumeOptions {
  readonly now: number;
  /** An operator confirms that the rows on a volume without a name are this node's. */
  readonly claimVolume: boolean;
  /** An operator confirms that nothing was deleted since, or that deleted rows may come back. */
  readonly thoughAway: boolean;
}

/**
 * Checks the node's volume before its configuration is written, and writes the node's name on a volume that has none.
 * A volume without rows is refused until an operator's command has said how its node joins: Cassandra would make it a member that answers for rows
 * which it never got.
 * @returns for how long the node was away, in ms; 0 for a new one.
 * @throws StartRefused with the remedy.
 */
export async function takeVolume(
  config: VolumeConfig,
  { now, claimVolume, thoughAway }: VolumeOptions,
): Promise<number> {
  const folder = await openVolume(config);
  const own: VolumeIdentity = {
    name: config.RING_NODE_NAME,
    cluster: config.RING_NODE_CLUSTER,
    dataCentre: config.RING_NODE_DATA_CENTRE,
    rack: config.RING_NODE_RACK,
  };
  const found = await readIdentity(folder);
  const isEmpty = !(await hasRows(folder));
  const isNew = found === undefined && isEmpty;
  if (found !== undefined) requireSame(folder, found, own);
  else if (!isNew && !claimVolume)
    throw new StartRefused(
      'UNKNOWN_DATA',
      `${folder} has rows, and no ${IDENTITY_FILE} that says whose: if they are those of ${own.name} of ${own.cluster}, say so once by \`${RENDER} --claim-volume\``,
    );
  if (await awaitsRestore(folder))
    throw new StartRefused(
      'RESTORED',
      `${folder} was made of a backup, and ${own.name} would answer with what was ended since: \`picl-idp ring restore\` lets it start`,
    );
  if (isEmpty && (await readJoinMode(folder)) === undefined)
    throw new StartRefused(
      'NO_ROWS',
      `${folder} has no rows, and ${own.name} would answer for them all the same: a new ring begins by \`picl-idp cluster init\`; \`picl-idp ring replace\` fills the volume of a node that lost its own, \`picl-idp ring add\` that of a new node`,
    );
  const awayMs = isNew ? 0 : await timeAway(folder, { now, name: own.name, thoughAway });
  // For a new node, and one that an operator let in. Later, the minute report renews this time.
  // Written before the name: a crash may come between the two, and a volume with a name but no time is refused.
  if (isNew || thoughAway) await markSeen(folder, now);
  if (found === undefined)
    await writeConfiguration(folder, [{ name: IDENTITY_FILE, text: `${JSON.stringify(own, null, 2)}\n` }]);
  return awayMs;
}

/** The node's data folder, mounted where it must be. @throws StartRefused */
export async function openVolume(config: VolumeConfig): Promise<string> {
  const folder = config.RING_NODE_DATA_FOLDER;
  if (config.RING_NODE_VOLUME === 'mounted') await requireMounted(folder);
  else await mkdir(folder, { recursive: true, mode: 0o750 });
  return folder;
}

/** Records on the volume that the node was well. @param now in ms. */
export async function markSeen(dataFolder: string, now: number): Promise<void> {
  await writeConfiguration(dataFolder, [{ name: LAST_SEEN_FILE, text: `${new Date(now).toISOString()}\n` }]);
}

/** @returns in ms; 0 for a volume that does not have all rows of a member yet. */
export async function lastMemberAt(dataFolder: string): Promise<number> {
  if (!(await hasRows(dataFolder)) || streamsFirst(await readJoinMode(dataFolder))) return 0;
  return Date.parse((await readIfThere(join(dataFolder, LAST_SEEN_FILE)))?.trim() ?? '') || 0;
}

/** Whether a folder is a volume of its own. Devices are compared, since a unit's sandbox makes a mount of a plain folder too. */
export async function isMounted(folder: string): Promise<boolean> {
  const [own, parent] = await Promise.all([stat(folder).catch(() => undefined), stat(dirname(folder))]);
  return own !== undefined && own.dev !== parent.dev;
}

async function requireMounted(folder: string): Promise<void> {
  if (await isMounted(folder)) return;
  throw new StartRefused(
    'NOT_MOUNTED',
    `${folder} must be a mounted volume, got ${existsSync(folder) ? 'a folder of the machine’s own disk' : 'nothing'}: see why picl-idp-attach.service did not mount it`,
  );
}

async function readIdentity(folder: string): Promise<VolumeIdentity | undefined> {
  const path = join(folder, IDENTITY_FILE);
  const text = await readIfThere(path);
  if (text === undefined) return undefined;
  try {
    return identitySchema.parse(JSON.parse(text));
  } catch {
    throw new StartRefused(
      'UNREADABLE',
      `${path} does not say whose volume this is: look whose rows it has, remove the file, and run \`${RENDER} --claim-volume\``,
    );
  }
}

function requireSame(folder: string, found: VolumeIdentity, own: VolumeIdentity): void {
  const names = ['name', 'cluster', 'dataCentre', 'rack'] as const;
  const different = names.filter((name) => found[name] !== own[name]);
  if (different.length === 0) return;
  const texts = different.map((name) => `${name} ${found[name]}, allowed: ${own[name]}`).join('; ');
  throw new StartRefused(
    'OTHER_NODE',
    `${folder} is the volume of another ring node: ${texts}. Give this node its own volume; data centre and rack of a node never change`,
  );
}

/** Whether Cassandra has ever begun to write on a volume. */
export async function hasRows(folder: string): Promise<boolean> {
  try {
    return (await readdir(join(folder, 'data'))).length > 0;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}

async function timeAway(
  folder: string,
  { now, name, thoughAway }: { now: number; name: string; thoughAway: boolean },
): Promise<number> {
  const path = join(folder, LAST_SEEN_FILE);
  const text = await readIfThere(path);
  const seenAt = Date.parse(text?.trim() ?? '');
  // Checked first: with a wrong clock, the time that the node was away is unknown.
  if (seenAt - now > CLOCK_BEHIND_MS_MAX)
    throw new StartRefused(
      'CLOCK_BEHIND',
      `${name} was well at ${new Date(seenAt).toISOString()}, and this machine’s clock says ${new Date(now).toISOString()}: set the clock (chronyc makestep) before it writes rows; if it was the other time that was wrong, remove ${path} and run \`${RENDER} --though-away\``,
    );
  if (thoughAway) return Number.isNaN(seenAt) ? 0 : Math.max(0, now - seenAt);
  if (Number.isNaN(seenAt))
    throw new StartRefused(
      'UNREADABLE',
      `${path} does not say when ${name} was last well: unless it was within ${AWAY_DAYS_MAX} days, its rows may bring back what was deleted since: ${LET_IN}`,
    );
  if (now - seenAt > AWAY_DAYS_MAX * DAY_MS)
    throw new StartRefused(
      'AWAY_TOO_LONG',
      `${name} was last well at ${new Date(seenAt).toISOString()}, more than ${AWAY_DAYS_MAX} days ago: its rows may bring back what was deleted since: ${LET_IN}`,
    );
  return Math.max(0, now - seenAt);
}
