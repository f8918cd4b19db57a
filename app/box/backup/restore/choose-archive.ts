/** Chooses the archive for `picl-idp restore FOLDER`. If the choice could lose data, it is left to the operator. */

import { dirname } from 'node:path';
import { tableLines } from '../../../platform/terminal/table-lines.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import { readEntry } from '../archive/archive.ts';
import { type ListedArchive, listArchives, type UnreadableArchive } from '../archive/listing.ts';
import { BACKUPS_FILE, BackupRefused } from '../archive/manifest.ts';
import { containerAdvice, explainUnreadable } from '../archive/streams.ts';
import { hasRecordedAccounts } from '../changes/change-record.ts';
import { describeServer } from './restore-report.ts';

export interface Inspection {
  /** Undefined if it is unknown. */
  readonly users: number | undefined;
  readonly state: 'complete' | 'incomplete' | 'unusable';
  /** Why it is unusable. */
  readonly reason?: string;
}

/** Unpacks and checks an archive. @throws BackupRefused */
type Inspect = (file: string) => Promise<Inspection>;

interface ChoiceOptions {
  readonly inspect: Inspect;
  /** The id of the server that is in the data folder now. */
  readonly currentServerId: string | undefined;
  readonly warn: (message: string) => void;
}

interface Choice extends ListedArchive, Inspection {}

interface OrderedArchive extends ListedArchive {
  /** The ids of the other archives in the folder that were made earlier from the same data. */
  readonly earlierIds: ReadonlySet<string>;
}

/**
 * @returns the newest complete backup that has users
 * @throws Error that lists the choices, if there is no such backup, a worse one is newer, or several servers have one
 */
export async function chooseArchive(folder: string, options: ChoiceOptions): Promise<string> {
  const { inspect, currentServerId, warn } = options;
  const { archives, unreadable } = await listArchives(folder).catch((error: unknown) => {
    throw explainUnreadable(error, folder, 'restore');
  });
  const ordered = await sortNewestFirst(archives);
  const choicesByServer: (readonly Choice[])[] = [];
  for (const group of Map.groupBy(ordered, (archive) => newestOfServer(archive, ordered)).values()) {
    const found = await findChoices(group, inspect);
    if (found.length > 0) choicesByServer.push(found);
  }
  const choices = choicesByServer.flat();
  const [newest] = choices;
  const newestDate = new Date(newest?.manifest.madeAt ?? 0).toISOString().slice(0, 10);
  const newerUnreadable = unreadable.filter(({ date }) => date === undefined || date >= newestDate);
  const refusal = (reason: string) =>
    new Error(
      [
        `nothing was restored, because ${reason}.`,
        ...formatChoices(choices),
        ...formatUnreadable(newerUnreadable),
      ].join('\n'),
    );
  const hint =
    currentServerId === undefined ? '' : `; the one that is in the data folder now has the id ${currentServerId}`;
  if (choicesByServer.length > 1) throw refusal(`${folder} has backups of several servers${hint}`);
  if (newerUnreadable.length > 0) throw refusal(`a file in ${folder} that may be the newest backup cannot be read`);
  if (newest === undefined)
    throw new Error(
      archives.length === 0
        ? `${folder} has no backup (*.tar.gz): check that its disk is mounted, or name a file`
        : `no backup in ${folder} has any users: name a file to restore it anyway`,
    );
  if (newest.state !== 'complete') throw refusal(`the newest backup in ${folder} is ${newest.state}`);
  for (const { file, code, reason } of unreadable)
    if (code !== undefined)
      warn(escapeForTerminal(`Warning: skipped ${file}, whose name has an older date: ${reason}`));
  return newest.file;
}

/** Sorts by time, unless an archive's list of earlier backups shows that the clock was wrong. */
async function sortNewestFirst(archives: readonly ListedArchive[]): Promise<readonly OrderedArchive[]> {
  const ids = new Set(archives.map(({ manifest }) => manifest.id));
  const sorted: OrderedArchive[] = [];
  for (const archive of archives.toSorted((one, other) => other.manifest.madeAt - one.manifest.madeAt)) {
    // The inspection reports an archive that is damaged here.
    const list = await readEntry(archive.file, BACKUPS_FILE).catch(() => '');
    const earlierIds = new Set(list.split('\n').filter((id) => ids.has(id) && id !== archive.manifest.id));
    const firstEarlier = sorted.findIndex(({ manifest }) => earlierIds.has(manifest.id));
    sorted.splice(firstEarlier === -1 ? sorted.length : firstEarlier, 0, { ...archive, earlierIds });
  }
  return sorted;
}

/**
 * Groups the archives by server: returns the newest one with an id that lists this one, or that has the same id and URL.
 * An upgrade or a new URL thus adds no second server, but a restored copy that runs beside the original does.
 * @returns undefined for the remaining archives without an id, which form one group
 */
function newestOfServer({ manifest }: ListedArchive, newestFirst: readonly OrderedArchive[]): string | undefined {
  const newest = newestFirst.find(({ manifest: { serverId, serverUrl }, earlierIds }) => {
    if (serverId === undefined) return false;
    return earlierIds.has(manifest.id) || (serverId === manifest.serverId && serverUrl === manifest.serverUrl);
  });
  return newest?.file;
}

/** Returns one server's newest complete backup that has users, preceded by the newer ones that are not complete. */
async function findChoices(newestFirst: readonly ListedArchive[], inspect: Inspect): Promise<readonly Choice[]> {
  const choices: Choice[] = [];
  for (const archive of newestFirst) {
    const { users, serverId } = archive.manifest;
    if (users === 0 && !(await hasRecordedAccounts(dirname(archive.file), serverId))) continue;
    const inspection = await assess(archive, inspect);
    // Older manifests have no number of users.
    if (users === undefined && inspection.users === 0) continue;
    choices.push({ ...archive, ...inspection });
    if (inspection.state === 'complete') break;
  }
  return choices;
}

async function assess({ file, manifest }: ListedArchive, inspect: Inspect): Promise<Inspection> {
  const { users, isIncomplete } = manifest;
  if (isIncomplete === true) return { users, state: 'incomplete' };
  try {
    return await inspect(file);
  } catch (error) {
    if (!(error instanceof BackupRefused)) throw error;
    return { users, state: 'unusable', reason: error.message };
  }
}

function formatChoices(choices: readonly Choice[]): readonly string[] {
  if (choices.length === 0) return [];
  const rows = choices.map(({ file, manifest, users, state, reason }) => [
    file,
    describeServer(manifest),
    new Date(manifest.madeAt).toISOString(),
    String(users ?? '?'),
    reason === undefined ? state : `${state}: ${reason}`,
  ]);
  const table = tableLines(['file', 'server', 'time', 'users', 'state'], rows);
  return ['Name one of these files instead:', ...table.map(escapeForTerminal)];
}

function formatUnreadable(unreadable: readonly UnreadableArchive[]): readonly string[] {
  const lines = unreadable.map(({ file, reason }) => escapeForTerminal(`${file} is unusable: ${reason}`));
  return unreadable.some(({ code }) => code === 'EACCES') ? [...lines, containerAdvice('restore')] : lines;
}
