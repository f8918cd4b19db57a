/**
 * Builds one instance image for a rehearsal (the local emulation of AWS), by running its Image Builder steps in a
 * chroot. There are three stages. Each is cached, and is copied as the start of the next:
 * 1. A minimal Debian system, created by mmdebstrap.
 * 2. The base layer, with the steps that precede the download of the application release.
 * 3. The image, with the remaining steps. This host's download settings (custom CAs, apt options) are then removed.
 */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { installEnvironment } from '../../test-environment.ts';
import { type Base, baseCommand, copyHostSettings, REMOVE_HOST_SETTINGS } from './base.ts';
import type { HostSettings } from './host-settings.ts';
import { addCacheEntry, cachedRootPath, findInCache, touchCacheEntry } from './image-cache.ts';
import { type Action, chainHashes, hashOf, type ImagePlan, type Step } from './image-plan.ts';
import { runBuildCommand } from './run.ts';

export interface BuildContext {
  readonly assembly: string;
  readonly folder: string;
  readonly onProgress: (line: string) => void;
  readonly host: HostSettings;
  /** Builds in progress by hash, so that images can share a base layer. */
  readonly buildsByHash: Map<string, Promise<void>>;
}

const CHROOT_SCRIPT = resolve('tools/rehearse/images/in-root.sh');
const BOOT_SCRIPT = resolve('tools/rehearse/images/boot.sh');
const SANDBOX_SCRIPT = resolve('tools/rehearse/sandbox.sh');
/** The timeout for helper commands. Image Builder steps have their own timeouts. */
const COMMAND_TIMEOUT_SECONDS = 900;
/**
 * Directories of downloaded files that do not change between releases. A step reuses the files if their digests match.
 */
const DOWNLOADS = ['/opt/cassandra/lib', '/opt/caddy'];
/**
 * A command prefix that runs mmdebstrap in private PID and mount namespaces, and kills it when this process exits. No
 * processes or mounts are left behind, even after a crash.
 */
const KILL_WITH_PARENT = [
  'setpriv',
  '--pdeathsig',
  'KILL',
  'unshare',
  '--mount',
  '--pid',
  '--fork',
  '--kill-child',
  '--mount-proc',
  '--propagation',
  'private',
] as const;
/** There is no HOME, because Image Builder runs the steps through SSM, which may not set it. */
const STEP_ENVIRONMENT = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  LANG: 'C.UTF-8',
  // Node has a built-in CA list, which this variable extends.
  NODE_EXTRA_CA_CERTS: '/etc/ssl/certs/ca-certificates.crt',
  // The dpkg defaults plus unsafe-io. Skipping fsync is safe because a partial image is discarded.
  DPKG_FORCE: 'security-mac,downgrade,unsafe-io',
};

export interface ImageBuild extends ImagePlan {
  readonly base: Base;
}

/** Returns an image's cache key, which covers all build and test steps. */
export function imageHash({ base, steps }: ImageBuild): string {
  return lastHash(chainHashes(hashOf([baseCommand(base, ''), REMOVE_HOST_SETTINGS]), steps));
}

/** Builds an image, then boots it in a container to run its test steps. */
export async function buildImage(context: BuildContext, plan: ImageBuild): Promise<void> {
  const label = `${plan.kind} image`;
  const buildSteps = plan.steps.filter(({ phase }) => phase === 'build');
  const firstReleaseStep = buildSteps.findIndex(({ actions }) => actions.some(({ action }) => action === 'S3Download'));
  const baseSteps = buildSteps.slice(0, Math.max(firstReleaseStep, 0));
  await buildOnce(context, imageHash(plan), async (root) => {
    await copy(context, { from: await buildBaseLayer(context, plan.base, baseSteps), to: root, label });
    for (const step of buildSteps.slice(baseSteps.length)) await runBuildStep(context, { root, step, label });
    await runInChroot(context, {
      root,
      label,
      name: 'settings',
      script: REMOVE_HOST_SETTINGS,
      secondsMax: COMMAND_TIMEOUT_SECONDS,
    });
    for (const step of plan.steps) if (step.phase === 'test') await runTestStep(context, { root, step, label });
  });
}

/**
 * Builds the base layer from the steps that run before the application is installed.
 * @returns the directory of the layer's root file system.
 */
async function buildBaseLayer(context: BuildContext, base: Base, steps: readonly Step[]): Promise<string> {
  const { folder, host } = context;
  const baseHash = hashOf([baseCommand(base, ''), host.caCertificates, host.apt]);
  const hash = lastHash([baseHash, ...chainHashes(baseHash, steps)]);
  const label = 'images';
  await buildOnce(context, hash, async (root) => {
    const step = steps.at(-1);
    if (step === undefined) return bootstrapDebian(context, base, root);
    // One layer per step, because the two images share only their first steps.
    await copy(context, { from: await buildBaseLayer(context, base, steps.slice(0, -1)), to: root, label });
    await runBuildStep(context, { root, step, label });
  });
  return cachedRootPath(folder, hash);
}

async function bootstrapDebian(context: BuildContext, base: Base, root: string): Promise<void> {
  const { onProgress, host } = context;
  const label = 'images';
  onProgress(`${label}: Debian ${base.suite}`);
  const log = logPath(context, label, base.suite);
  await runBuildCommand({
    label,
    command: [...KILL_WITH_PARENT, ...baseCommand(base, root)],
    environment: installEnvironment(),
    secondsMax: COMMAND_TIMEOUT_SECONDS,
    log,
  });
  copyHostSettings(root, host);
  const script = 'update-ca-certificates';
  await runInChroot(context, { root, label, name: 'settings', script, secondsMax: COMMAND_TIMEOUT_SECONDS });
}

/** Builds a root file system unless it is cached or already being built. */
function buildOnce(context: BuildContext, hash: string, buildRoot: (root: string) => Promise<void>): Promise<void> {
  const { folder, buildsByHash } = context;
  return buildsByHash.getOrInsertComputed(hash, () =>
    touchCacheEntry(folder, hash) ? Promise.resolve() : addCacheEntry(folder, hash, buildRoot),
  );
}

interface StepOptions {
  readonly root: string;
  readonly step: Step;
  /** A label for messages, such as `service image`. */
  readonly label: string;
}

async function runBuildStep(context: BuildContext, { root, step, label }: StepOptions): Promise<void> {
  context.onProgress(`${label}: ${step.name}`);
  for (const action of step.actions) {
    if (action.action === 'S3Download') await copyReleaseAsset(context, { root, label, ...action });
    else {
      await reuseDownloads(context, { root, label, ...action });
      await runInChroot(context, { root, label, name: step.name, ...action });
    }
  }
}

/** Copies the downloads that a script refers to from an earlier image, if one has them. */
async function reuseDownloads(
  context: BuildContext,
  { root, label, script }: { root: string; label: string; script: string },
): Promise<void> {
  for (const path of DOWNLOADS.filter((download) => script.includes(download) && !existsSync(join(root, download)))) {
    const from = findInCache(context.folder, path);
    const to = join(root, path);
    if (from === undefined) continue;
    mkdirSync(dirname(to), { recursive: true });
    await copy(context, { from, to, label });
  }
}

/**
 * Copies the application release into the image. On AWS the release is a zip file, but the cloud assembly holds it as a
 * directory. The install step accepts both.
 */
async function copyReleaseAsset(
  context: BuildContext,
  { root, label, asset, destination }: { root: string; label: string } & Extract<Action, { action: 'S3Download' }>,
): Promise<void> {
  const from = join(context.assembly, `asset.${asset}`);
  if (!existsSync(from)) throw new Error(`${from} is missing; run "npm run synth" to create the assembly`);
  await copy(context, { from, to: join(root, destination.replace(/\.zip$/, '')), label });
}

async function copy(
  context: BuildContext,
  { from, to, label }: { from: string; to: string; label: string },
): Promise<void> {
  const command = ['cp', '--archive', '--reflink=auto', from, to] as const;
  const log = logPath(context, label, 'copy');
  await runBuildCommand({ label, command, environment: process.env, secondsMax: COMMAND_TIMEOUT_SECONDS, log });
}

interface ScriptOptions {
  readonly root: string;
  readonly label: string;
  readonly name: string;
  readonly script: string;
  readonly secondsMax: number;
}

async function runInChroot(
  context: BuildContext,
  { root, label, name, script, secondsMax }: ScriptOptions,
): Promise<void> {
  const file = writeScript(root, script);
  const environment = { ...context.host.environment, ...STEP_ENVIRONMENT };
  const command = [CHROOT_SCRIPT, root, file] as const;
  await runBuildCommand({
    label: `${label}: ${name}`,
    command,
    environment,
    secondsMax,
    log: logPath(context, label, name),
  });
}

/** Boots the image in a container without network access and runs a test step in it. */
async function runTestStep(context: BuildContext, { root, step, label }: StepOptions): Promise<void> {
  context.onProgress(`${label}: ${step.name}`);
  for (const action of step.actions) {
    if (action.action !== 'ExecuteBash')
      throw new RangeError(`step ${step.name}: downloads are not allowed in the test phase`);
    const file = writeScript(root, action.script);
    const command = [SANDBOX_SCRIPT, dirname(root), BOOT_SCRIPT, root, file] as const;
    const log = logPath(context, label, step.name);
    await runBuildCommand({
      label: `${label}: ${step.name}`,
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

function logPath({ folder }: BuildContext, label: string, name: string): string {
  return join(folder, 'logs', `${label}-${name}.log`.replaceAll(' ', '-'));
}

function lastHash(hashes: readonly string[]): string {
  const last = hashes.at(-1);
  if (last === undefined) throw new RangeError('an image needs at least one step');
  return last;
}
