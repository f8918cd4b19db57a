/**
 * Starts a rehearsal (the local emulation of AWS). It first builds the instance images, which needs internet access. It
 * then runs `supervisor.ts` in a sandbox of private Linux namespaces.
 */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { findMysqld } from '../../cli/mysql/mysqld.ts';
import type { TemplatesOptions } from '../../cli/project/options.ts';
import { type AssembledStack, readAssembly, stacksOf } from '../../cli/topology/assembly.ts';
import { hasAurora } from '../../cli/topology/stores.ts';
import { type ImageKind, primaryRegion, syncNodesOf } from '../../regions/derived.ts';
import { loadEnvironment } from '../../regions/environments.ts';
import type { Environment } from '../../regions/schema.ts';
import { installMoto } from '../moto/moto.ts';
import { fetchOpenSearch } from '../opensearch/server.ts';
import { lockRuntimeDirectory, RUNTIME_DIRECTORY, writePid } from './console/runtime-directory.ts';
import { readHost, unmetRequirements, VM_PACKAGES } from './host-requirements.ts';
import { readImagePlans } from './images/image-plan.ts';
import { prepareImages } from './images/images.ts';
import { sandboxInitPid, startSandbox } from './sandbox.ts';

export interface StartOptions extends TemplatesOptions {
  readonly environment: string;
  readonly only?: string;
  readonly checkout?: string;
  readonly keep: boolean;
  readonly vm: boolean;
}

const CACHE_DIRECTORY = resolve('.cache/rehearsal');
/** The image cache directory. */
export const IMAGE_CACHE = `${CACHE_DIRECTORY}/images`;
/** The prefix of temporary volume directories. It is followed by the PID of the owning process. */
const TEMP_PREFIX = 'once-';

/** Resolves when the rehearsal exits. */
export async function start({ environment, only, checkout, keep, vm, assembly, json }: StartOptions): Promise<void> {
  createCacheDirectory();
  const problems = unmetRequirements(readHost(CACHE_DIRECTORY, vm ? VM_PACKAGES : {}));
  if (problems.length > 0) throw new Error(problems.join('\n'));
  await lockRuntimeDirectory();
  const stacks = stacksOf(readAssembly(assembly), environment);
  checkOnlyRegion(loadEnvironment(environment), only);
  if (keep && hasAurora(stacks))
    throw new Error(`--keep: ${environment} has MySQL, whose data a rehearsal cannot keep`);
  const report = (line: string) => console.log(json ? JSON.stringify({ line }) : line);
  const vmKind = vm ? vmImageKind(loadEnvironment(environment), stacks) : undefined;
  const images = await prepareImages(stacks, { assembly, folder: IMAGE_CACHE, onProgress: report, vmKind });
  if (images.size === 0) {
    throw new Error(`${environment} uses images that were baked on AWS, which cannot boot locally`);
  }
  // Download these first, because the sandbox has no network access.
  await fetchOpenSearch();
  await installMoto();
  if (hasAurora(stacks)) await findMysqld();
  removeStaleDirectories();
  // Volumes are too large for a tmpfs, so they are stored on disk.
  const folder = keep
    ? join(CACHE_DIRECTORY, environment)
    : mkdtempSync(join(CACHE_DIRECTORY, `${TEMP_PREFIX}${process.pid}-`));
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const supervisorCommand = [
    process.execPath,
    `${import.meta.dirname}/supervisor.ts`,
    '--environment',
    environment,
    '--assembly',
    assembly,
    '--folder',
    folder,
    '--images',
    JSON.stringify(Object.fromEntries(images)),
    ...(only === undefined ? [] : ['--only', only]),
    ...(checkout === undefined ? [] : ['--checkout', resolve(checkout)]),
    ...(json ? ['--json'] : []),
  ];
  const sandbox = startSandbox(RUNTIME_DIRECTORY, supervisorCommand);
  if (sandbox.pid !== undefined) writePid(sandbox.pid);
  // The sandbox's wrapper process ignores signals, so forward them to the supervisor.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => forwardSignal(signal, sandbox));
  const [code] = await once(sandbox, 'close');
  if (!keep) rmSync(folder, { recursive: true, force: true });
  process.exitCode = Number(code ?? 1);
}

function vmImageKind({ name, kind }: Environment, stacks: readonly AssembledStack[]): ImageKind {
  if (process.arch !== 'x64') throw new Error(`--vm needs an x64 host, but this one is ${process.arch}`);
  if (kind === 'box') return 'service';
  if (readImagePlans(stacks).some(({ kind }) => kind === 'ring')) return 'ring';
  throw new RangeError(`--vm: ${name} bakes no image for a box or for Cassandra`);
}

function checkOnlyRegion(environment: Environment, only: string | undefined): void {
  if (only === undefined) return;
  const { name: primary } = primaryRegion(environment);
  if (only !== primary)
    throw new RangeError(`--only: got "${only}", allowed: ${primary}, which hosts OpenSearch and the mail sink`);
  const otherNode = syncNodesOf(environment).find(({ region }) => region.name !== only);
  if (otherNode) throw new RangeError(`--only: Sync storage is in ${otherNode.region.name}, so both regions must boot`);
}

/**
 * Creates the cache directory. Under sudo, `.cache` must still belong to the checkout's owner, because other commands
 * write to it.
 */
function createCacheDirectory(): void {
  const created = mkdirSync(CACHE_DIRECTORY, { recursive: true });
  const { uid, gid } = statSync('.');
  if (created !== undefined && created !== CACHE_DIRECTORY) chownSync(created, uid, gid);
}

/** Deletes the temporary directories of rehearsals that were killed. */
function removeStaleDirectories(): void {
  for (const entry of readdirSync(CACHE_DIRECTORY)) {
    const [prefix, pid = ''] = entry.split('-');
    if (`${prefix}-` !== TEMP_PREFIX || existsSync(`/proc/${pid}`)) continue;
    rmSync(join(CACHE_DIRECTORY, entry), { recursive: true, force: true });
  }
}

/** Forwards a signal to the sandbox's init process, or kills the sandbox if that process has not started yet. */
function forwardSignal(signal: NodeJS.Signals, sandbox: ChildProcess): void {
  try {
    process.kill(sandboxInitPid(Number(sandbox.pid)), signal);
  } catch {
    sandbox.kill('SIGKILL');
  }
}
