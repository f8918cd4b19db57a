/**
 * Builds one instance image for a rehearsal (the local emulation of AWS). It runs the Image Builder steps on a copy of
 * a cached base layer.
 */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { baseCommand, copyHostSettings, REMOVE_HOST_SETTINGS } from './base.ts';
import type { HostSettings } from './host-settings.ts';
import { addCacheEntry, findInCache, rootOf, touchCacheEntry } from './image-cache.ts';
import { type Action, chainHashes, hashOf, type ImagePlan, type Step } from './image-plan.ts';
import { run } from './run.ts';

export interface BuildContext {
  readonly assembly: string;
  readonly folder: string;
  readonly onProgress: (line: string) => void;
  readonly host: HostSettings;
  /** Builds in progress by hash, so that images can share a base layer. */
  readonly buildsByHash: Map<string, Promise<void>>;
}

const IN_ROOT = resolve('tools/rehearse/images/in-root.sh');
const BOOT = resolve('tools/rehearse/images/boot.sh');
const SANDBOX_SCRIPT = resolve('tools/rehearse/sandbox.sh');
/** The timeout for helper commands. Image Builder steps have their own timeouts. */
const COMMAND_SECONDS_MAX = 900;
/**
 * Directories of downloaded files that do not change between releases. A step reuses the files if their digests match.
 */
const DOWNLOADS = ['/opt/cassandra/lib'];
/**
 * A command prefix that ties mmdebstrap's children and mounts to this process, so that they are cleaned up even after a
 * crash. The shell scripts do the same.
 */
const KILL_WITH_PARENT = [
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
  return lastOf(chainHashes(hashOf([baseCommand(''), REMOVE_HOST_SETTINGS]), steps));
}

/** Builds an image, then boots it in a container to run its test steps. */
export async function buildImage(context: BuildContext, plan: ImagePlan): Promise<void> {
  const what = `${plan.kind} image`;
  const building = plan.steps.filter(({ phase }) => phase === 'build');
  const firstReleaseStep = building.findIndex(({ actions }) => actions.some(({ action }) => action === 'S3Download'));
  const baseSteps = building.slice(0, Math.max(firstReleaseStep, 0));
  await buildOnce(context, imageHash(plan), async (root) => {
    await copy(context, { from: await buildBaseLayer(context, baseSteps), to: root, what });
    for (const step of building.slice(baseSteps.length)) await build(context, { root, step, what });
    await runInRoot(context, {
      root,
      what,
      name: 'settings',
      script: REMOVE_HOST_SETTINGS,
      secondsMax: COMMAND_SECONDS_MAX,
    });
    for (const step of plan.steps) if (step.phase === 'test') await test(context, { root, step, what });
  });
}

/**
 * Builds the base layer from the steps that run before the application is installed.
 * @returns the directory of the layer's root file system.
 */
async function buildBaseLayer(context: BuildContext, steps: readonly Step[]): Promise<string> {
  const { folder, host } = context;
  const base = hashOf([baseCommand(''), host.caCertificates, host.apt]);
  const hash = lastOf([base, ...chainHashes(base, steps)]);
  const what = 'images';
  await buildOnce(context, hash, async (root) => {
    if (steps.length === 0) return bootstrapDebian(context, root);
    await copy(context, { from: await buildBaseLayer(context, []), to: root, what });
    for (const step of steps) await build(context, { root, step, what });
  });
  return rootOf(folder, hash);
}

async function bootstrapDebian(context: BuildContext, root: string): Promise<void> {
  const { onProgress, host } = context;
  const what = 'images';
  onProgress(`${what}: Debian`);
  const log = logOf(context, what, 'debian');
  await run({
    what,
    command: [...KILL_WITH_PARENT, ...baseCommand(root)],
    environment: process.env,
    secondsMax: COMMAND_SECONDS_MAX,
    log,
  });
  copyHostSettings(root, host);
  const script = 'update-ca-certificates';
  await runInRoot(context, { root, what, name: 'settings', script, secondsMax: COMMAND_SECONDS_MAX });
}

/** Builds a root file system unless it is cached or already being built. */
function buildOnce(context: BuildContext, hash: string, make: (root: string) => Promise<void>): Promise<void> {
  const { folder, buildsByHash } = context;
  const made =
    buildsByHash.get(hash) ?? (touchCacheEntry(folder, hash) ? Promise.resolve() : addCacheEntry(folder, hash, make));
  buildsByHash.set(hash, made);
  return made;
}

interface StepOptions {
  readonly root: string;
  readonly step: Step;
  /** A label for messages, such as `service image`. */
  readonly what: string;
}

async function build(context: BuildContext, { root, step, what }: StepOptions): Promise<void> {
  context.onProgress(`${what}: ${step.name}`);
  for (const action of step.actions) {
    if (action.action === 'S3Download') await placeAsset(context, { root, what, ...action });
    else {
      await reuseDownloads(context, { root, what, ...action });
      await runInRoot(context, { root, what, name: step.name, ...action });
    }
  }
}

/** Copies the downloads that a script refers to from an earlier image, if one has them. */
async function reuseDownloads(
  context: BuildContext,
  { root, what, script }: { root: string; what: string; script: string },
): Promise<void> {
  for (const path of DOWNLOADS.filter((one) => script.includes(one) && !existsSync(join(root, one)))) {
    const from = findInCache(context.folder, path);
    const to = join(root, path);
    if (from === undefined) continue;
    mkdirSync(dirname(to), { recursive: true });
    await copy(context, { from, to, what });
  }
}

/**
 * Copies the application release into the image. On AWS the release is a zip file, but the cloud assembly holds it as a
 * directory. The install step accepts both.
 */
async function placeAsset(
  context: BuildContext,
  { root, what, asset, destination }: { root: string; what: string } & Extract<Action, { action: 'S3Download' }>,
): Promise<void> {
  const from = join(context.assembly, `asset.${asset}`);
  if (!existsSync(from)) throw new Error(`${from} is missing; run "npm run synth" to create the assembly`);
  await copy(context, { from, to: join(root, destination.replace(/\.zip$/, '')), what });
}

async function copy(
  context: BuildContext,
  { from, to, what }: { from: string; to: string; what: string },
): Promise<void> {
  const command = ['cp', '--archive', '--reflink=auto', from, to] as const;
  const log = logOf(context, what, 'copy');
  await run({ what, command, environment: process.env, secondsMax: COMMAND_SECONDS_MAX, log });
}

interface ScriptOptions {
  readonly root: string;
  readonly what: string;
  readonly name: string;
  readonly script: string;
  readonly secondsMax: number;
}

async function runInRoot(
  context: BuildContext,
  { root, what, name, script, secondsMax }: ScriptOptions,
): Promise<void> {
  const file = writeScript(root, script);
  const environment = { ...context.host.environment, ...STEP_ENVIRONMENT };
  const command = [IN_ROOT, root, file] as const;
  await run({
    what: `${what}: ${name}`,
    command,
    environment,
    secondsMax,
    log: logOf(context, what, name),
  });
}

/** Boots the image in a container without network access and runs a test step in it. */
async function test(context: BuildContext, { root, step, what }: StepOptions): Promise<void> {
  context.onProgress(`${what}: ${step.name}`);
  for (const action of step.actions) {
    if (action.action !== 'ExecuteBash')
      throw new RangeError(`step ${step.name}: downloads are not allowed in the test phase`);
    const file = writeScript(root, action.script);
    const command = [SANDBOX_SCRIPT, dirname(root), BOOT, root, file] as const;
    const log = logOf(context, what, step.name);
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

function logOf({ folder }: BuildContext, what: string, name: string): string {
  return join(folder, 'logs', `${what}-${name}.log`.replaceAll(' ', '-'));
}

function lastOf(hashes: readonly string[]): string {
  const last = hashes.at(-1);
  if (last === undefined) throw new RangeError('an image needs at least one step');
  return last;
}
