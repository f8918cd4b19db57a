/**
 * Load test targets for which the load generators run on this host: a temporary box (the single-host deployment), or an
 * existing service at a URL.
 */

import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as z from 'zod';
import { BOX_NODE_FLAGS } from '../../../app/box/launch.ts';
import { generateDsaPrivateKeyHex } from '../../../app/domain/browserid/assertion-maker.ts';
import { isLoopback, withoutBrackets } from '../../../app/platform/http/addresses.ts';
import { NO_TOKEN_SERVER_PATH } from '../../../app/platform/http/no-token-server.ts';
import { findMysqld } from '../../../cli/mysql/mysqld.ts';
import { releaseForStart } from '../../../cli/release/start-release.ts';
import { cpuOfBox } from './cpu.ts';
import { fillSyncData } from './sync-data.ts';
import { type Program, type RunContext, type RunRequirements, seed, type Target } from './target.ts';

const STDERR_CHARACTERS_MAX = 2000;
const START_TIMEOUT_MS = 180_000;
const STOP_TIMEOUT_MS = 40_000;
/** The default scale (fraction of the full load) for each core. It leaves even a slow host more than half idle. */
const BOX_SCALE_PER_CORE = 0.01;
/** The highest default scale. It gives every median enough samples in a minute, and more would only add seeding time. */
const BOX_SCALE_MAX = 0.04;
const FILLED_DEVICES_MAX = 1000;
const SIGN_INS_PER_SECOND = 20;

const explainFaultsUnsupported = () => 'only the rehearsal and environments on AWS can inject faults';

export interface BoxOptions {
  /** @default sqlite */
  readonly store?: string;
  readonly https?: boolean;
  /** Whether every seeded account gets a typical user's Sync data. */
  readonly fill?: boolean;
  readonly separateProcesses?: boolean;
}

export function boxTarget(options: BoxOptions = {}): Target {
  const { store, https, fill, separateProcesses } = options;
  if (fill && store === 'mysql') throw new Error('--fill needs --store sqlite');
  return {
    name: [
      'box',
      separateProcesses && 'in separate processes',
      store === 'mysql' && 'on MySQL',
      https && 'over HTTPS',
      fill && 'with Sync data',
    ]
      .filter(Boolean)
      .join(' '),
    topology: undefined,
    hostCores: availableParallelism(),
    hopVia: 'loopback, without a load balancer',
    isLocal: true,
    // This many accounts can be seeded within a minute.
    accountsMax: 100_000,
    defaultScale: async () => Math.min(BOX_SCALE_MAX, BOX_SCALE_PER_CORE * availableParallelism()),
    whyCannotInject: explainFaultsUnsupported,
    open: async (requirements, context) => {
      const folder = await mkdtemp(join(tmpdir(), 'picl-idp-loadtest-'));
      context.defer(() => rm(folder, { recursive: true, force: true }));
      const dataDir = join(folder, 'data');
      const secretFile = join(folder, 'seed.json');
      await writeFile(secretFile, JSON.stringify({ x: generateDsaPrivateKeyHex() }), { mode: 0o600 });
      const secret = `file:${secretFile}`;
      const assignSyncData = fill ? await fillSyncData(dataDir, requirements.accounts, context) : undefined;
      context.log('starting a box');
      // Only a box on plain HTTP can be seeded, because any other may be in production.
      const seededBox = await startBox(dataDir, { ...options, https: false }, context);
      const storeProgram = localProgram('loadtest-store', context);
      await seed(storeProgram, ['--secret', secret, '--data-dir', dataDir], requirements.accounts, context);
      if (https) await seededBox.stop();
      const { pid, urls } = https ? await startBox(dataDir, options, context) : seededBox;
      assignSyncData?.();
      // With few devices, the working set would fit in the page cache.
      const devicesMax = fill ? Math.min(requirements.accounts, FILLED_DEVICES_MAX) : undefined;
      const trust = https ? { NODE_EXTRA_CA_CERTS: join(dataDir, 'https', 'authority.pem') } : {};
      return {
        plan: {
          ...urls,
          storageHosts: ['127.0.0.1'],
          seeded: { secret, accounts: requirements.accounts },
          issuerKey: 'well-known',
          devicesMax,
        },
        startupSeconds: requirements.needsStorage ? 10 + Math.ceil((devicesMax ?? 0) / SIGN_INS_PER_SECOND) : 3,
        generators: localGenerators(requirements, context, trust),
        probes: [],
        instances: [],
        measureCpu: cpuOfBox(pid),
      };
    },
  };
}

interface UrlOptions {
  readonly mailUrl?: string | undefined;
  /** Returns whether a host that is not on loopback may receive load. */
  readonly isAllowed: (hostname: string) => boolean;
}

/** @throws Error if a host is not allowed. No request is sent to such a host. */
export function urlTarget(accountsUrl: string, { mailUrl, isAllowed }: UrlOptions): Target {
  const requireAllowedHost = (url: string) => {
    const { hostname } = new URL(url);
    if (isLoopback(withoutBrackets(hostname)) || isAllowed(hostname)) return hostname;
    throw new Error(
      `${hostname} is neither loopback nor a name of an environment that keeps no data. If you own it, add --allow-remote`,
    );
  };
  const hosts = [accountsUrl, ...(mailUrl === undefined ? [] : [mailUrl])].map(requireAllowedHost);
  return {
    name: accountsUrl,
    topology: undefined,
    isLocal: isLoopback(withoutBrackets(new URL(accountsUrl).hostname)),
    hopVia: "the target's internal network",
    accountsMax: 0,
    defaultScale: async () => 0.01,
    whyCannotInject: explainFaultsUnsupported,
    open: async (requirements, context) => {
      const tokensUrl = await discoverTokenServer(accountsUrl);
      const storageHosts = [...hosts, ...(tokensUrl === undefined ? [] : [requireAllowedHost(tokensUrl)]), '127.0.0.1'];
      if (mailUrl === undefined)
        context.log('without --mail-url, sign-ups skip their email, which needs a development box');
      return {
        plan: { accountsUrl, tokensUrl, mailUrl, storageHosts },
        // Allow time for each generator to sign up its accounts before the load starts.
        startupSeconds: requirements.needsStorage ? 15 : 8,
        generators: localGenerators(requirements, context),
        probes: [],
        instances: [],
        measureCpu: async () => [],
      };
    },
  };
}

async function discoverTokenServer(accountsUrl: string): Promise<string | undefined> {
  const url = `${accountsUrl}/.well-known/fxa-client-configuration`;
  try {
    const response = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(10_000) });
    if (!response.ok) throw new Error(`status ${response.status}`);
    const parsed = z.object({ sync_tokenserver_base_url: z.url() }).safeParse(await response.json());
    if (!parsed.success) throw new Error('it has no sync_tokenserver_base_url');
    const { sync_tokenserver_base_url: tokensUrl } = parsed.data;
    return tokensUrl.endsWith(NO_TOKEN_SERVER_PATH) ? undefined : tokensUrl;
  } catch (cause) {
    throw new Error(`--target: no accounts service responds at ${url}`, { cause });
  }
}

function localGenerators({ processes }: RunRequirements, context: RunContext, variables?: NodeJS.ProcessEnv) {
  const length = Math.min(processes, Math.ceil(availableParallelism() / 2));
  return Array.from({ length }, () => ({ name: 'this host', run: localProgram('loadtest', context, variables) }));
}

/** Spawns a bundled program from the same build that `npm start` uses, and registers a cleanup that stops it. */
function spawnProgram(
  name: string,
  args: readonly string[],
  { defer, signal }: RunContext,
  variables?: NodeJS.ProcessEnv,
) {
  signal.throwIfAborted();
  const program = join(releaseForStart(join(import.meta.dirname, '../../..')), `${name}.js`);
  const nodeFlags = name === 'box' ? BOX_NODE_FLAGS : [];
  const child = spawn(process.execPath, [...nodeFlags, program, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...variables },
  });
  let stderr = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-STDERR_CHARACTERS_MAX);
  });
  const exitStatus = new Promise<number | string | null>((resolve) => {
    child.once('close', (code, killedBy) => resolve(code ?? killedBy)).once('error', ({ message }) => resolve(message));
  });
  const stop = async () => {
    child.kill();
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await exitStatus;
    clearTimeout(timer);
  };
  defer(stop);
  const failure = async () =>
    (await exitStatus) === 0 ? undefined : new Error(`${name} exited with ${await exitStatus}: ${stderr.trim()}`);
  return { child, lines: createInterface({ input: child.stdout }), failure, stop };
}

function localProgram(name: string, context: RunContext, variables?: NodeJS.ProcessEnv): Program {
  return async (args, onLine) => {
    const { lines, failure } = spawnProgram(name, args, context, variables);
    for await (const line of lines) onLine(line);
    const error = await failure();
    if (error !== undefined) throw error;
  };
}

async function startBox(dataDir: string, { store, https, separateProcesses }: BoxOptions, context: RunContext) {
  const storeArgs = store === 'mysql' ? ['--store', store, '--mysqld', await findMysqld()] : [];
  const portArgs = ['--port', '--mail-port', '--storage-port'].flatMap((option) => [option, '0']);
  const flags = [...(https ? ['--https'] : []), ...(separateProcesses ? ['--separate-processes'] : [])];
  const { child, lines, failure, stop } = spawnProgram(
    'box',
    ['--data', dataDir, '--loadtest', ...portArgs, ...storeArgs, ...flags],
    context,
  );
  const timer = setTimeout(() => child.kill(), START_TIMEOUT_MS);
  let tokensUrl: string | undefined;
  for await (const line of lines) {
    const [keyword, url = '', mailUrl] = line.split(' ');
    if (keyword === 'tokens') tokensUrl = new URL(url).origin;
    if (keyword !== 'ready') continue;
    clearTimeout(timer);
    // Keep draining stdout: the box logs each request, and would block on a full pipe.
    lines.close();
    child.stdout.resume();
    return { pid: child.pid ?? 0, urls: { accountsUrl: url, mailUrl, tokensUrl }, stop };
  }
  clearTimeout(timer);
  throw (await failure()) ?? new Error(`the box was not ready within ${START_TIMEOUT_MS / 1000} s`);
}
