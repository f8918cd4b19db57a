/** The admin page's routes for the server's status and its backups. */

import { statfs } from 'node:fs/promises';
import type { FastifyInstance } from 'fastify';
import type { NodeWriter } from '../../dbwriter-protocol/table.ts';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { outsideRequests } from '../../platform/http/request-id.ts';
import type { Log } from '../../platform/log/log.ts';
import { readVersion } from '../../platform/version.ts';
import type { BackupScheduler } from '../backup/schedule/scheduler.ts';
import type { CheckHealth, CheckResult } from '../health/health.ts';
import type { HealthCheck, MailStatus, Status, StorageNode } from './api.ts';
import { listReplacedFolders } from './replaced-folders.ts';
import { AdminError, logChange } from './requests.ts';

const BACKUPS_OFF = 'Backups are off. Start the server with --backups FOLDER, and without --no-backups.';
const SERVICE_FIX =
  'Read the error in the server’s log, and restart the server. If a database is damaged, restore a backup.';
const FIXES: Readonly<Record<string, string>> = {
  disk: 'Free some space on the data folder’s disk, and check that it is mounted and writable.',
  databases:
    'Correct the file’s permissions. If it is lost or damaged, read the server’s log first, which names any rescued copy. Without one, stop the server and restore a backup.',
  keyring: 'Put the original secrets/sealing-keyring.json back before you restart. Every backup has a copy.',
  secrets:
    'Put the file back or correct its permissions before you restart. Every backup has those that a start cannot create again.',
  tokenserver: `With external accounts, check the allow list, the clock, and the route to the accounts service. ${SERVICE_FIX}`,
};

export interface StatusRouteOptions {
  /** The data folder. */
  readonly folder: string;
  readonly writer: NodeWriter;
  readonly checkHealth: CheckHealth;
  /** Undefined if backups are off. */
  readonly backups: BackupScheduler | undefined;
  readonly mail: MailStatus | null;
  /** 0 if the password history is off. */
  readonly passwordHistoryDays: number;
  readonly log: Log;
}

export function registerStatusRoutes(api: FastifyInstance, options: StatusRouteOptions): void {
  const { folder, writer, checkHealth, backups, mail, passwordHistoryDays, log } = options;
  const version = readVersion();

  api.get('/status', async (): Promise<Status> => {
    // The status matters most when parts of the server fail. The health checks report the reasons.
    const [results, disk, nodes, backupStatus, replacedFolders] = await Promise.all([
      checkHealth(),
      measureDisk(folder).catch(() => null),
      listNodes(writer).catch(() => null),
      backups?.refreshStatus() ?? null,
      listReplacedFolders(folder).catch(() => null),
    ]);
    const backupList = backups?.list() ?? null;
    const checks = results.map(withFix);
    return {
      version,
      checks,
      disk,
      nodes,
      backups: backupStatus,
      backupList,
      mail,
      passwordHistoryDays,
      replacedFolders,
    };
  });

  api.post('/backups', async (request) => {
    if (backups === undefined) throw new AdminError(409, BACKUPS_OFF);
    const previous = backups.status().last?.name ?? null;
    await logChange(log, { request, command: 'back-up' }, async () => {
      // The schedule's later log lines must not carry this request's id.
      outsideRequests(() => backups.backUpNow());
      return { outcome: 'started' };
    });
    return { previous };
  });

  api.post('/backups/dismiss', async (request) => {
    if (backups === undefined) throw new AdminError(409, BACKUPS_OFF);
    return logChange(log, { request, command: 'dismiss-backup-notices' }, async () => {
      await backups.dismissNotices();
      return { outcome: 'dismissed' };
    });
  });
}

function withFix({ name, reason }: CheckResult): HealthCheck {
  return { name, failure: reason === undefined ? null : { reason, fix: FIXES[name] ?? SERVICE_FIX } };
}

async function measureDisk(folder: string): Promise<Status['disk']> {
  const { bavail, blocks, bsize } = await statfs(folder);
  return blocks === 0 ? null : { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

async function listNodes(writer: NodeWriter): Promise<readonly StorageNode[]> {
  const { nodes } = await writer.listNodes({ service: SYNC_SERVICE });
  return nodes.map(({ node, load, capacity, closed, down }) => ({
    node,
    users: load,
    capacity,
    isOpen: !closed && !down,
  }));
}
