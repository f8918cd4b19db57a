/** Builds one image by running its steps on a copy of a cached base layer. */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { baseCommand, FORGET_HOST, rememberHost } from './base.ts';
import type { HostSettings } from './host-settings.ts';
import { type Action, chainHashes, hashOf, type ImagePlan, type Step } from './image-plan.ts';
import { run } from './run.ts';
import { latest, put, rootOf, use } from './shelf.ts';

export interface Workshop {
  readonly assembly: string;
  readonly folder: string;
  readonly onProgress: (line: string) => void;
  readonly host: HostSettings;
  /** Builds in progress by hash, so that images can share a base layer. */
  readonly begun: Map<string, Promise<void>>;
}

const IN_ROOT = resolve('tools/rehearse/images/in-root.sh');
const BOOT = resolve('tools/rehearse/images/boot.sh');
const ROOM = resolve('tools/rehearse/room.sh');
/** Timeout for commands that are not document steps. */
const COMMAND_SECONDS_MAX = 900;
/** Downloads that a step reuses if their digests match. They do not change between releases. */
const DOWNLOADS = ['/opt/cassandra/lib'];
/**
 * A command prefix that ties mmdebstrap's children and mounts to this process, so that they are cleaned up even after a
 * crash. The shell scripts do the same.
 */
const HELD = [
  ...['setpriv', '--pdeathsig', 'KILL'],
  ...['unshare', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc', '--propagation', 'private'],
] as const;
const STEP_ENVIRONMENT = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/root',
  LANG: 'C.UTF-8',
  // Node has a built-in CA list, which this variable extends.
  NODE_EXTRA_CA_CERTS: '/etc/ssl/certs/ca-certificates.crt',
  // The dpkg defaults plus unsafe-io. Skipping fsync is safe because a partial image is discarded.
  DPKG_FORCE: 'security-mac,downgrade,unsafe-io',
};

/** Returns an image's cache key, which covers all build and test steps. */
export function imageHash({ steps }: Pick<ImagePlan, 'steps'>): string {
  return lastOf(chainHashes(hashOf([baseCommand(''), FORGET_HOST]), steps));
}

/** Builds an image, then boots it in a container to run its test steps. */
export async function makeImage(workshop: Workshop, plan: ImagePlan): Promise<void> {
  const what = `${plan.kind} image`;
  const building = plan.steps.filter(({ phase }) => phase === 'build');
  const changing = building.findIndex(({ actions }) => actions.some(({ action }) => action === 'S3Download'));
  const lasting = building.slice(0, Math.max(changing, 0));
  await once(workshop, imageHash(plan), async (root) => {
    await copy(workshop, { from: await makeGround(workshop, lasting), to: root, what });
    for (const step of building.slice(lasting.length)) await build(workshop, { root, step, what });
    await runInRoot(workshop, { root, what, name: 'settings', script: FORGET_HOST, secondsMax: COMMAND_SECONDS_MAX });
    for (const step of plan.steps) if (step.phase === 'test') await test(workshop, { root, step, what });
  });
}

/**
 * Builds the layer with the steps that precede the release installation.
 * @returns the directory of its root file system.
 */
async function makeGround(workshop: Workshop, steps: readonly Step[]): Promise<string> {
  const { folder, host } = workshop;
  const base = hashOf([baseCommand(''), host.authorities, host.apt]);
  const hash = lastOf([base, ...chainHashes(base, steps)]);
  const what = 'images';
  await once(workshop, hash, async (root) => {
    if (steps.length === 0) return makeBase(workshop, root);
    await copy(workshop, { from: await makeGround(workshop, []), to: root, what });
    for (const step of steps) await build(workshop, { root, step, what });
  });
  return rootOf(folder, hash);
}

async function makeBase(workshop: Workshop, root: string): Promise<void> {
  const { onProgress, host } = workshop;
  const what = 'images';
  onProgress(`${what}: Debian`);
  const log = logOf(workshop, what, 'debian');
  await run({
    what,
    command: [...HELD, ...baseCommand(root)],
    environment: process.env,
    secondsMax: COMMAND_SECONDS_MAX,
    log,
  });
  rememberHost(root, host);
  const script = 'update-ca-certificates';
  await runInRoot(workshop, { root, what, name: 'settings', script, secondsMax: COMMAND_SECONDS_MAX });
}

/** Builds a root file system unless it is cached or already being built. */
function once(workshop: Workshop, hash: string, make: (root: string) => Promise<void>): Promise<void> {
  const { folder, begun } = workshop;
  const made = begun.get(hash) ?? (use(folder, hash) ? Promise.resolve() : put(folder, hash, make));
  begun.set(hash, made);
  return made;
}

interface StepIn {
  readonly root: string;
  readonly step: Step;
  /** A label for messages, such as `service image`. */
  readonly what: string;
}

async function build(workshop: Workshop, { root, step, what }: StepIn): Promise<void> {
  workshop.onProgress(`${what}: ${step.name}`);
  for (const action of step.actions) {
    if (action.action === 'S3Download') await placeAsset(workshop, { root, what, ...action });
    else {
      await lendDownloads(workshop, { root, what, ...action });
      await runInRoot(workshop, { root, what, name: step.name, ...action });
    }
  }
}

/** Copies the downloads that a script refers to from an earlier image, if one has them. */
async function lendDownloads(
  workshop: Workshop,
  { root, what, script }: { root: string; what: string; script: string },
): Promise<void> {
  for (const path of DOWNLOADS.filter((one) => script.includes(one) && !existsSync(join(root, one)))) {
    const from = latest(workshop.folder, path);
    const to = join(root, path);
    if (from === undefined) continue;
    mkdirSync(dirname(to), { recursive: true });
    await copy(workshop, { from, to, what });
  }
}

/**
 * Copies a release into the image. The assembly holds it as a directory (the CDK zips it on upload), which the install
 * step also accepts.
 */
async function placeAsset(
  workshop: Workshop,
  { root, what, asset, destination }: { root: string; what: string } & Extract<Action, { action: 'S3Download' }>,
): Promise<void> {
  const from = join(workshop.assembly, `asset.${asset}`);
  if (!existsSync(from)) throw new Error(`${from} is missing; run "npm run synth" to create the assembly`);
  await copy(workshop, { from, to: join(root, destination.replace(/\.zip$/, '')), what });
}

async function copy(workshop: Workshop, { from, to, what }: { from: string; to: string; what: string }): Promise<void> {
  const command = ['cp', '--archive', '--reflink=auto', from, to] as const;
  const log = logOf(workshop, what, 'copy');
  await run({ what, command, environment: process.env, secondsMax: COMMAND_SECONDS_MAX, log });
}

interface ScriptIn {
  readonly root: string;
  readonly what: string;
  readonly name: string;
  readonly script: string;
  readonly secondsMax: number;
}

async function runInRoot(workshop: Workshop, { root, what, name, script, secondsMax }: ScriptIn): Promise<void> {
  const file = writeScript(root, script);
  const environment = { ...workshop.host.environment, ...STEP_ENVIRONMENT };
  const command = [IN_ROOT, root, file] as const;
  await run({
    what: `${what}: ${name}`,
    command,
    environment,
    secondsMax,
    log: logOf(workshop, what, name),
  });
}

/** Boots the image in a container without network access and runs a test step in it. */
async function test(workshop: Workshop, { root, step, what }: StepIn): Promise<void> {
  workshop.onProgress(`${what}: ${step.name}`);
  for (const action of step.actions) {
    if (action.action !== 'ExecuteBash')
      throw new RangeError(`step ${step.name}: downloads are not allowed in the test phase`);
    const file = writeScript(root, action.script);
    const command = [ROOM, dirname(root), BOOT, root, file] as const;
    const log = logOf(workshop, what, step.name);
    await run({
      what: `${what}: ${step.name}`,
      command,
      environment: process.env,
      secondsMax: action.secondsMax,
      log,
    });
  }
}

/** Writes the script next to the root file system, so that it does not end up in the image. */
function writeScript(root: string, script: string): string {
  const file = join(dirname(root), 'script');
  writeFileSync(file, script);
  return file;
}

function logOf({ folder }: Workshop, what: string, name: string): string {
  return join(folder, 'logs', `${what}-${name}.log`.replaceAll(' ', '-'));
}

function lastOf(hashes: readonly string[]): string {
  const last = hashes.at(-1);
  if (last === undefined) throw new RangeError('an image needs at least one step');
  return last;
}
