/** Starts a rehearsal from outside of its room: images first, since their packages come from the network. */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { readAssembly, stacksOf } from '../../operator/assembly.ts';
import type { TemplatesOptions } from '../../operator/options.ts';
import { primaryRegion } from '../../regions/derived.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import { fetchMoto } from '../moto/moto.ts';
import { fetchOpenSearch } from '../opensearch/server.ts';
import { claimPlace, FOLDER, writePid } from './console/place.ts';
import { readHost, unmetNeeds } from './host-needs.ts';
import { prepareImages } from './images/images.ts';
import { innerProcess, openRoom } from './room.ts';

export interface StartOptions extends TemplatesOptions {
  readonly environment: string;
  readonly only?: string;
  readonly keep: boolean;
}

const CACHE = resolve('.cache/rehearsal');
/** Where root file systems are kept. */
export const IMAGES = `${CACHE}/images`;
/** Begins the name of a folder of volumes that nobody keeps; the id of the process that needs it follows. */
const ONCE = 'once-';

/** Ends when the rehearsal does. */
export async function start({ environment, only, keep, assembly, json }: StartOptions): Promise<void> {
  makeCache();
  const unmet = unmetNeeds(readHost(CACHE));
  if (unmet.length > 0) throw new Error(unmet.join('\n'));
  await claimPlace();
  const stacks = stacksOf(readAssembly(assembly), environment);
  const { name: primary } = primaryRegion(loadEnvironment(environment));
  if (only !== undefined && only !== primary)
    throw new RangeError(`--only: got "${only}", allowed: ${primary}, which has the search and the mail sink`);
  const say = (line: string) => console.log(json ? JSON.stringify({ line }) : line);
  const images = await prepareImages(stacks, { assembly, folder: IMAGES, onProgress: say });
  if (images.size === 0) {
    throw new Error(`${environment} starts machines from images that were baked on AWS, so that none can boot here`);
  }
  // What comes from the network comes before the room, which has none.
  await fetchOpenSearch();
  await fetchMoto();
  removeLeftBehind();
  // On the disk, where volumes have room.
  const folder = keep ? join(CACHE, environment) : mkdtempSync(join(CACHE, `${ONCE}${process.pid}-`));
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const supervisor = [
    ...[process.execPath, '--disable-warning=ExperimentalWarning', `${import.meta.dirname}/supervisor.ts`],
    ...['--environment', environment, '--assembly', assembly, '--folder', folder],
    ...['--images', JSON.stringify(Object.fromEntries(images))],
    ...(only === undefined ? [] : ['--only', only]),
    ...(json ? ['--json'] : []),
  ];
  const room = openRoom(FOLDER, supervisor);
  if (room.pid !== undefined) writePid(room.pid);
  // The process that holds the room ignores signals.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => pass(signal, room));
  const [code] = await once(room, 'close');
  if (!keep) rmSync(folder, { recursive: true, force: true });
  process.exitCode = Number(code ?? 1);
}

/** With sudo in somebody's checkout, the folder stays that person's: other commands keep things in it as well. */
function makeCache(): void {
  const made = mkdirSync(CACHE, { recursive: true });
  const { uid, gid } = statSync('.');
  if (made !== undefined && made !== CACHE) chownSync(made, uid, gid);
}

/** What rehearsals left behind that were killed. */
function removeLeftBehind(): void {
  for (const left of readdirSync(CACHE)) {
    const [once, pid = ''] = left.split('-');
    if (`${once}-` !== ONCE || existsSync(`/proc/${pid}`)) continue;
    rmSync(join(CACHE, left), { recursive: true, force: true });
  }
}

/** To the first process in the room; while there is none yet, the room itself goes. */
function pass(signal: NodeJS.Signals, room: ChildProcess): void {
  try {
    process.kill(innerProcess(Number(room.pid)), signal);
  } catch {
    room.kill('SIGKILL');
  }
}
