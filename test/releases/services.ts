/** Runs the services of two releases side by side on one database. */

import type { ChildProcess } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { findPorts } from '../../app/box/network/ports.ts';
import type { Role } from '../../app/box/plan/roles.ts';
import { forkRole } from '../../app/box/processes/role-process.ts';
import type { TargetOptions } from '../../app/cli/dbwriter-target.ts';
import { openSqlite } from '../../app/storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../app/storage/sql/migrate.ts';
import { buildRelease } from '../../cli/release/build.ts';
import { memoryTmpdir } from '../../tools/rigs/memory-tmpdir.ts';
import { becomesReady, stopProcess } from '../../tools/service-process.ts';
import { fileOf, schemaOf, unpack } from './released.ts';
import { currentRoles, rolesOf, type Site } from './settings.ts';

const READY_TIMEOUT_MS = 60_000;

export type Side = 'today' | 'released';

export interface Services {
  /** The public URL, served by the front release's webhead. */
  readonly accountsUrl: string;
  /** The URL of the other release's webhead. */
  readonly otherWebheadUrl: string;
  readonly mailUrl: string;
  /** The audience of assertions. */
  readonly tokensOrigin: string;
  /** The token server URLs of both releases. */
  readonly tokenServers: readonly string[];
  /** How operator commands reach the dbwriter. */
  readonly operatorTarget: TargetOptions;
  stop(): Promise<void>;
}

/**
 * Simulates a deploy in progress. Both releases run a webhead and a token server, and the release that is not `front`
 * runs the dbwriter and keysigner. The database has the current schema, because a deploy migrates first.
 */
export async function startServices({ release, front }: { release: string; front: Side }): Promise<Services> {
  const parent = await mkdtemp(join(memoryTmpdir(), 'picl-idp-releases-'));
  const programs = {
    today: buildRelease({ root: process.cwd(), releases: join(process.cwd(), 'dist') }).folder,
    released: join(parent, release),
  };
  await mkdir(programs.released);
  unpack(fileOf(release, 'services.tar.gz'), programs.released);
  const back = front === 'today' ? 'released' : 'today';
  const free = { webhead: 0, mailHttp: 0, mailSmtp: 0, dbwriter: 0, keysigner: 0, tokenserver: 0 };
  const { otherWebhead, otherTokenserver, ...ports } = await findPorts({
    ...free,
    otherWebhead: 0,
    otherTokenserver: 0,
    syncstorage: undefined,
  });
  const site = (side: Side): Site => ({
    ports: side === front ? ports : { ...ports, webhead: otherWebhead, tokenserver: otherTokenserver },
    publicPorts: { accounts: ports.webhead, tokens: ports.tokenserver },
    dataFolder: join(parent, 'data'),
    program: programs[side],
  });
  const roles = { today: await currentRoles(site('today')), released: rolesOf(release, site('released')) };
  await makeStore(join(parent, 'data/accounts.sqlite'), back === 'released' ? schemaOf(release).embedded : undefined);

  const children: ChildProcess[] = [];
  const logs: string[] = [];
  const start = async (side: Side, name: Role['name']) => {
    const role = roles[side].find((one) => one.name === name);
    if (role === undefined) throw new Error(`no ${name}`);
    const output = (stream: NodeJS.ReadableStream) => void stream.on('data', (text) => logs.push(String(text)));
    const child = forkRole({ ...role, program: join(programs[side], `${name}.js`), output });
    children.push(child);
    let response: Response | undefined;
    const isHealthy = async () => {
      response = await fetch(role.heartbeatUrl, { headers: { connection: 'close' } }).catch(() => undefined);
      return response?.status === 200;
    };
    if (await becomesReady(child, isHealthy, READY_TIMEOUT_MS)) return;
    throw new Error(`${name} (${side}) failed to start (${response?.status ?? 'no response'}):\n${logs.join('')}`);
  };
  const stop = async () => {
    await Promise.all(children.map((child) => stopProcess(child, 'SIGTERM')));
    await rm(parent, { recursive: true });
  };
  try {
    await Promise.all([start('today', 'mail-sink'), start(back, 'keysigner'), start(back, 'dbwriter')]);
    await Promise.all([start(front, 'webhead'), start(back, 'webhead')]);
    await Promise.all([start(front, 'tokenserver'), start(back, 'tokenserver')]);
  } catch (error) {
    await stop();
    throw error;
  }
  const url = (port: number) => `http://127.0.0.1:${port}`;
  return {
    accountsUrl: url(ports.webhead),
    otherWebheadUrl: url(otherWebhead),
    mailUrl: url(ports.mailHttp),
    tokensOrigin: url(ports.tokenserver),
    tokenServers: [url(ports.tokenserver), url(otherTokenserver)],
    operatorTarget: {
      data: join(parent, 'data'),
      dbwriter: url(ports.dbwriter),
      operatorSecret: `file:${join(parent, 'data/secrets/operator-dbwriter.json')}`,
    },
    stop,
  };
}

/**
 * Creates a database with the current schema.
 * @param known the migrations of the released dbwriter, if one is used. Newer ones are removed from the migration
 * table. A dbwriter rejects unknown migrations in SQLite, but accepts compatible ones in Cassandra, which this file
 * stands in for.
 */
async function makeStore(file: string, known: readonly string[] | undefined): Promise<void> {
  const { database, close } = openSqlite({ file, readOnly: false });
  const steps = await migrateToLatest(database);
  await close();
  const sqlite = new DatabaseSync(file);
  const forget = sqlite.prepare('DELETE FROM kysely_migration WHERE name = ?');
  for (const step of steps) if (known?.includes(step) === false) forget.run(step);
  sqlite.close();
}
