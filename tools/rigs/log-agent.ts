/** Runs the log agent for tests and benchmarks: a real rsyslogd, certificates, and an instance's directory layout. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LOG_FOLDERS, type LogFolders } from '../../app/host/log-agent/folders.ts';
import { prepareLogAgent } from '../../app/host/log-agent/prepare.ts';
import { type CertifiedKey, createCa, createNodeCertificate } from '../../app/platform/certificates/certificates.ts';
import type { Log } from '../../app/platform/log/log.ts';
import { installEnvironment } from '../test-environment.ts';
import { until } from '../waiting.ts';
import { envelopeOf, type RelpServer, startRelpServer } from './relp-server.ts';
import { readUnit } from './unit-file.ts';

const run = promisify(execFile);
const UNIT = 'picl-idp-log-agent.service';
const ADDRESS = '127.0.0.1';
export const MACHINE = 'i-0123456789abcdef0';
/** Includes downloading the programs on first use. */
export const UNPACK_TIMEOUT_MS = 180_000;
/** Enough for a few thousand lines on a busy host. */
const ARRIVAL_TIMEOUT_MS = 120_000;
/** The stop timeout of the agent's unit. */
const STOP_TIMEOUT_MS = 20_000;
/** For the start and the exit of the agent. The timeout only detects a hang. */
const PROCESS_WAIT = { timeoutMs: 60_000, intervalMs: 10 };

const PROGRAMS = join(process.cwd(), '.cache/log-agent');
const LIBRARIES = join(PROGRAMS, 'usr/lib', `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`);
const RSYSLOGD = join(PROGRAMS, 'usr/sbin/rsyslogd');
export const APPARMOR_PARSER = join(PROGRAMS, 'usr/sbin/apparmor_parser');
export const APPARMOR_FOLDER = join(PROGRAMS, 'etc/apparmor.d');
export const JOURNAL_WRITER = join(PROGRAMS, 'usr/lib/systemd/systemd-journal-remote');
/** Lets the unpacked programs find their shared libraries. */
export const PROGRAM_ENVIRONMENT = { PATH: process.env['PATH'], LD_LIBRARY_PATH: LIBRARIES };

/** Unpacks the programs, unless an earlier test has. */
export async function unpackPrograms(): Promise<void> {
  await run('tools/unpack-log-agent.sh', { env: installEnvironment() });
}

/** Creates an instance's log directories under a test directory. */
export function makeFolders(folder: string): LogFolders {
  const folders = {
    segments: join(folder, 'segments'),
    positions: join(folder, 'positions'),
    configuration: join(folder, 'configuration'),
  };
  for (const path of Object.values(folders)) mkdirSync(path, { recursive: true });
  return folders;
}

export interface TestCa {
  /** Starts a server with a certificate from this CA. @param port 0 picks a free port. */
  startServer(port?: number): Promise<RelpServer>;
  /** These write an agent's or a router's certificate secret. @returns the secret reference for settings. */
  writeAgentSecret(folder: string): Promise<string>;
  writeRouterSecret(folder: string): Promise<string>;
}

export async function createTestCa(): Promise<TestCa> {
  const now = Date.now();
  const authority = await createCa('logs of a test', now);
  const certify = (name: string): Promise<CertifiedKey> =>
    createNodeCertificate(authority, { address: ADDRESS, domainNames: [name] }, now);
  const authorityPem = authority.certificatePem;
  const writeSecret = async (path: string, name: string) => {
    const { certificatePem, privateKeyPem } = await certify(name);
    const secret = { authority: authorityPem, certificate: certificatePem, privateKey: privateKeyPem };
    writeFileSync(path, JSON.stringify(secret), { mode: 0o600 });
    return `file:${path}`;
  };
  return {
    startServer: async (port) => startRelpServer({ authorityPem, ...(await certify(ADDRESS)) }, port),
    writeAgentSecret: (folder) => writeSecret(join(folder, 'log-agent.json'), 'agent.logs.internal.test'),
    writeRouterSecret: (folder) => writeSecret(join(folder, 'log-router.json'), ADDRESS),
  };
}

interface AgentOptions {
  readonly folders: LogFolders;
  readonly secret: string;
  readonly port: number;
  /** @default MACHINE */
  readonly machine?: string;
  /** A command prefix, for example to enter a mount namespace. @default none */
  readonly wrapper?: readonly string[];
}

export interface Agent {
  /** Returns rsyslogd's output so far. */
  readonly said: () => string;
  /** Resolves to the exit code of the unit's command. */
  readonly ended: Promise<number | null>;
  end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void>;
}

const silentLog = { info: () => {}, warn: () => {}, error: () => {}, fatal: () => {} } as unknown as Log;

/** Prepares an agent and starts it with its unit's ExecStart command. */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  const { folders, secret, port, machine = MACHINE, wrapper = [] } = options;
  const config = {
    LOG_AGENT_ROLE: 'webhead',
    LOG_AGENT_REGION: 'us-east-1',
    LOG_AGENT_ROUTERS: { host: ADDRESS, port },
    LOG_AGENT_CERTIFICATE: secret,
  };
  const origin = { machine, release: '0123456789ab' };
  await prepareLogAgent({ config, origin, folders, log: silentLog });

  const processIdFile = join(folders.configuration, 'rsyslogd-id');
  rmSync(processIdFile, { force: true });
  const commandLine = [...wrapper, 'sh', '-c', commandOfUnit(folders, processIdFile)];
  const [program = '', ...parameters] = commandLine;
  const child = spawn(program, parameters, { env: PROGRAM_ENVIRONMENT, stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => {
    output += chunk;
  });
  const ended = once(child, 'exit').then(([code]) => code as number | null);
  await until('the agent', () => existsSync(processIdFile) || child.exitCode !== null, PROCESS_WAIT);
  const processId = Number(readFileSync(processIdFile, 'utf8'));
  const end = async (signal: 'SIGTERM' | 'SIGKILL') => {
    await endProcess(processId, signal);
    await ended;
  };
  return { said: () => output, ended, end };
}

/** Returns the unit's command, rewritten for the test's directories and the unpacked programs. */
function commandOfUnit(folders: LogFolders, processIdFile: string): string {
  // Drop the preparation step, which the caller has already run.
  const [, command = ''] =
    /^\/bin\/sh -c '\S+node .* log-agent && (.*)'$/.exec(readUnit(UNIT).get('ExecStart')?.[0] ?? '') ?? [];
  return (
    command
      .replace('/usr/sbin/rsyslogd', `${RSYSLOGD} -M ${join(LIBRARIES, 'rsyslog')}`)
      .replace('-i NONE', `-i ${processIdFile}`)
      .replaceAll(LOG_FOLDERS.configuration, folders.configuration)
      // Unescape `$$` as systemd does.
      .replaceAll('$$', () => '$')
  );
}

/** Stops a process as systemd does: the signal first, then SIGKILL after a timeout. */
async function endProcess(processId: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  const isGone = () => {
    try {
      process.kill(processId, 0);
      // The process may be a zombie that has not been reaped yet.
      return /^\d+ \(rsyslogd\) Z/.test(readFileSync(`/proc/${processId}/stat`, 'utf8'));
    } catch {
      return true;
    }
  };
  if (isGone()) return;
  process.kill(processId, signal);
  await until('the agent to exit', isGone, { ...PROCESS_WAIT, timeoutMs: STOP_TIMEOUT_MS }).catch(() =>
    process.kill(processId, 'SIGKILL'),
  );
  await until('the agent to exit', isGone, PROCESS_WAIT);
}

/** Waits until the server has received all the lines. @returns the receive count of every line seen. */
export async function untilArrived(server: RelpServer, lines: readonly string[]): Promise<ReadonlyMap<string, number>> {
  const missing = new Set(lines);
  const times = new Map<string, number>();
  let seen = 0;
  await until(
    `${lines.length} lines`,
    () => {
      for (; seen < server.frames.length; seen++) {
        const { line } = envelopeOf(server.frames[seen] ?? '');
        times.set(line, (times.get(line) ?? 0) + 1);
        missing.delete(line);
      }
      return missing.size === 0;
    },
    { timeoutMs: ARRIVAL_TIMEOUT_MS, intervalMs: 100 },
  );
  return times;
}
