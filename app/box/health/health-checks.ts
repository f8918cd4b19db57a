/** Health checks of a box (the single-host deployment). They cover everything that users need to sign in and sync. */

import { rm, writeFile } from 'node:fs/promises';
import { type ClientRequest, get, type IncomingMessage } from 'node:http';
import { get as getByTls } from 'node:https';
import { dirname, join } from 'node:path';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import { describeFileError, isFileError } from '../../platform/files/file-errors.ts';
import { findHungProcesses } from '../../platform/process/hung-processes.ts';
import { missingKeyId, readKeyring } from '../../services/dbwriter/keyring.ts';
import { findFileDamage } from '../../storage/sqlite/damage.ts';
import { describePendingCopy, findPendingCopy } from '../../storage/sqlite/rescued-copies.ts';
import { measureFreeSpace } from '../backup/archive/disk.ts';
import { checkAccess } from '../data-folder/data-checks.ts';
import type { DataFolder } from '../data-folder/data-folder.ts';
import { findSecretProblems } from '../data-folder/folder-secrets.ts';
import type { BoxPlan, Role } from '../plan/roles.ts';
import type { HealthChecks } from './health.ts';

const MIB = 2 ** 20;
/**
 * The minimum free disk space, enough for a few maximum-size uploads. A small test write alone could succeed while
 * uploads fail.
 */
const FREE_BYTES_MIN = 16 * MIB;
const PROBE_BYTES = 4096;
/**
 * The timeout of one HTTP request. It is shorter than the timeout of the whole check, so that the log shows the
 * request's error instead of a generic check timeout.
 */
const REQUEST_TIMEOUT_MS = 2500;
/**
 * The name of each service's check. The webhead has none because it reports its own health, and the mail sink has none
 * because users do not depend on it.
 */
const CHECK_NAME_BY_ROLE: Partial<Record<Role['name'], string>> = {
  keysigner: 'keysigner',
  dbwriter: 'dbwriter',
  tokenserver: 'tokenserver',
  syncstorage: 'storage',
};

interface HealthCheckOptions {
  readonly plan: Pick<BoxPlan, 'roles'>;
  readonly data: Pick<DataFolder, 'sqliteFile' | 'secrets' | 'secretsFolder'>;
  /** The database files that the services have open. */
  readonly databases: readonly string[];
  /** The keyring that decrypted the accounts at startup. */
  readonly keyring: SealingKeyring;
  /** The box's local CA certificate as PEM. Set only with `--https`. */
  readonly ca: string | undefined;
  readonly hasSeparateProcesses: boolean;
}

export function createHealthChecks({
  plan,
  data,
  databases,
  keyring,
  ca,
  hasSeparateProcesses,
}: HealthCheckOptions): HealthChecks {
  const checks = new Map<string, () => Promise<void>>();
  for (const { name, heartbeatUrl } of plan.roles) {
    const checkName = CHECK_NAME_BY_ROLE[name];
    if (checkName !== undefined) checks.set(checkName, () => checkRole(heartbeatUrl, ca));
  }
  checks.set('disk', () => checkDisk(dirname(data.sqliteFile), databases));
  checks.set('databases', () => checkDatabases(databases));
  checks.set('keyring', () => checkKeyring(data.secrets.sealingKeyring, keyring));
  checks.set('secrets', () => checkSecrets(data.secretsFolder));
  if (hasSeparateProcesses) checks.set('processes', checkProcesses);
  return checks;
}

async function checkRole(url: string, ca: string | undefined): Promise<void> {
  const { statusCode } = await httpGet(url, ca);
  if (statusCode !== 200) throw new Error(`${url} responded with ${statusCode}; that service's log has the reason`);
}

/** Also covers the processes that no heartbeat is sure to reach, such as one of several webhead workers. */
async function checkProcesses(): Promise<void> {
  const hung = await findHungProcesses(REQUEST_TIMEOUT_MS);
  const problems = hung.map(({ name, pid }) => `the ${name} process does not respond; \`kill -9 ${pid}\` restarts it`);
  if (problems.length > 0) throw new Error(problems.join('\n'));
}

async function checkDisk(folder: string, databases: readonly string[]): Promise<void> {
  const probe = join(folder, 'health.probe');
  const fail = (error: unknown): never => {
    throw new Error(`${folder} cannot be written: ${describeFileError(error, folder)}`);
  };
  // A database may be a link or a mount on another disk.
  for (const path of [folder, ...databases]) {
    // Ignore a missing path here. The test write below or `checkDatabases` reports it.
    const freeBytes = await measureFreeSpace(path).catch(() => Number.POSITIVE_INFINITY);
    if (freeBytes < FREE_BYTES_MIN)
      throw new Error(`the disk of ${path} has less than ${FREE_BYTES_MIN / MIB} MiB free; free some space`);
  }
  // Write a test file, because free space does not reveal an exceeded quota, a lack of inodes or a read-only remount.
  await rm(probe, { force: true }).catch(fail);
  await writeFile(probe, Buffer.alloc(PROBE_BYTES), { flag: 'wx', flush: true }).catch(fail);
  await rm(probe).catch(fail);
}

/**
 * Checks that the database files are still accessible and intact. A service would keep working from its cache or with a
 * deleted file, and lose that data on restart.
 */
async function checkDatabases(files: readonly string[]): Promise<void> {
  for (const file of files) {
    await checkAccess(file).catch((error: unknown) => {
      throw isFileError(error)
        ? new Error(`${error.path} cannot be used: ${describeFileError(error, error.path)}`)
        : error;
    });
    const damage = await findFileDamage(file);
    if (damage === undefined) continue;
    // A rescued copy is newer than any backup.
    const copy = findPendingCopy(file);
    throw new Error(copy === undefined ? damage : describePendingCopy(file, copy));
  }
}

/** Checks that a service which restarts, or reads a secret for the first time, can use the secrets. */
async function checkSecrets(secretsFolder: string): Promise<void> {
  const problems = await findSecretProblems(secretsFolder, dirname(secretsFolder));
  if (problems.length > 0) throw new Error(problems.map(({ message }) => message).join('\n'));
}

/** Checks that the keyring file still has all its keys, because the dbwriter reloads the file whenever it restarts. */
async function checkKeyring(reference: string, startupKeyring: SealingKeyring): Promise<void> {
  const id = missingKeyId((await readKeyring(reference)).keyring, startupKeyring);
  if (id !== undefined)
    throw new Error(`${reference} no longer has the key ${id} that it had at the start; put the original back`);
}

/**
 * Sends a GET request on a new connection. The connection is closed once the headers arrive, so that it cannot delay a
 * service's shutdown. No outbound proxy is used.
 * @param ca the only CA to trust, as PEM, or undefined for the public CAs and NODE_EXTRA_CA_CERTS
 */
export function httpGet(url: string, ca: string | undefined): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const options = { agent: false, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) };
    const clientRequest: ClientRequest = url.startsWith('https:')
      ? getByTls(url, { ...options, ca })
      : get(url, options);
    clientRequest.on('error', reject).on('response', (response) => {
      resolve(response);
      response.on('error', () => undefined).destroy();
    });
  });
}
