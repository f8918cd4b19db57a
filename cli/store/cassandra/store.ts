/** Opens a Cassandra store for a move. Services are paused or locked out through the permissions of their roles. */

import { setTimeout as sleep } from 'node:timers/promises';
import { KEYSPACES, servingRegions } from '../../../app/cassandra/admin/cluster-plan.ts';
import { type CqlSession, connectAsOperator, openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import type { CassandraLogins } from '../../../app/cassandra/admin/logins.ts';
import { SERVICE_ROLES } from '../../../app/cassandra/admin/steps/roles.ts';
import { retry, systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { type CassandraClient, createCassandraClient } from '../../../app/storage/cassandra/client.ts';
import { createMicrosecondClock } from '../../../app/storage/cassandra/clock.ts';
import { checkSchema } from '../../../app/storage/cassandra/schema-version.ts';
import { enableSecurity } from '../../../app/storage/cassandra/security-gate.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import * as markers from '../../../app/storage/move-marker.ts';
import { lazily } from '../../../app/storage/sql/reader.ts';
import type { MovableStore } from '../../../app/store-move/ports.ts';
import { type ClusterTarget, readAllLogins } from '../../cassandra/cluster/target.ts';
import { acquireLock } from '../../cassandra/ring/lock.ts';
import { repairAll } from '../../cassandra/ring/repair/steps.ts';
import { lazySession, openSession } from '../../cassandra/ring/session.ts';
import { stepText } from '../../cassandra/ring/steps.ts';
import { processLabel } from '../../project/this-process.ts';
import { createCassandraExport } from './export.ts';
import { createCassandraImport, DATA_TABLES, writeCassandraMarker } from './import.ts';
import { createScan } from './scan.ts';

/** Nodes cache permissions for 10 s, and a write that was let through may take several more. */
const PERMISSIONS_SETTLE_MS = 20_000;
/** The lock of a killed command is free after 180 s, so one that is held for longer has a running owner. */
const LOCK_WAIT_MS = 200_000;
const CLIENT_LIMITS = { requestsMax: 4096, requestTimeoutMs: 15_000 };
const RETRY_DELAYS_MS = [500, 2000, 8000];

interface CassandraStoreOptions extends Pick<ClusterTarget, 'contact'>, Pick<MovableStore, 'name' | 'settle'> {
  readonly logins: CassandraLogins;
  readonly regions: readonly string[];
  /** A box grants all permissions when it starts, so its store stays closed for the whole move. */
  readonly isBox: boolean;
}

/** Opens the cluster of an environment or ring file, under the operator lock. */
export async function openClusterStore(
  target: ClusterTarget,
  { cleanup, onNotice }: { readonly cleanup: AsyncDisposableStack; readonly onNotice: (text: string) => void },
): Promise<MovableStore> {
  const { plan, contact } = target;
  const name = `the Cassandra cluster ${plan.name}`;
  const logins = await readAllLogins(target);
  const deadline = Date.now() + LOCK_WAIT_MS;
  const busy = new Error(`another move or ring command is running on ${name}`);
  const lock = await acquireLock({
    open: () => openSession(target, logins.operator),
    nodes: plan.nodes.map(({ address }) => address),
    ownerName: processLabel(),
    clock: { now: Date.now, sleep: (ms) => (Date.now() < deadline ? sleep(ms) : Promise.reject(busy)) },
    onWaiting: (reason) => onNotice(`waiting for up to ${LOCK_WAIT_MS / 1000} s: ${reason}`),
  });
  if (lock === undefined) throw new Error(`the nodes of ${name} disagree on the schema: run npx picl-idp ring status`);
  // If the release fails, the lock expires.
  cleanup.defer(() => lock.release(false).catch(() => undefined));
  const hosts = cleanup.adopt(target.openHosts(), (opened) => opened.close());
  const session = cleanup.adopt(lazySession(target), (opened) => opened.close());
  const settle = async () => {
    await sleep(PERMISSIONS_SETTLE_MS);
    await repairAll({ plan, hosts, session, clock: systemClock, onProgress: (step) => onNotice(stepText(step)) });
  };
  return openCassandraStore({ name, contact, logins, settle, regions: servingRegions(plan), isBox: false }, cleanup);
}

/** The caller must hold a lock that keeps other moves away. */
export async function openCassandraStore(
  { name, contact, logins, regions, settle, isBox }: CassandraStoreOptions,
  cleanup: AsyncDisposableStack,
): Promise<MovableStore> {
  const session = cleanup.adopt(await openCqlSession(contact, logins.operator), (opened) => opened.close());
  await checkSchema({
    read: async (cql) => (await session.read(cql)).filter(({ number }) => number !== markers.MARKER_MIGRATION),
  });
  const connection = await connectAsOperator(contact, logins.operator);
  const client = retryingClient(
    createCassandraClient({
      driver: { client: connection.client, nodes: () => [], dataCentres: () => [], shutdown: connection.close },
      ...CLIENT_LIMITS,
      dataCentre: String(regions[0]),
      roleSecret: 'ring-role/operator',
      timestamp: createMicrosecondClock({ now: Date.now }),
      report: () => undefined,
    }),
  );
  cleanup.defer(client.close);
  const access = { client, scan: createScan(connection.client), regions, now: Date.now };
  const enableSecurityOnce = lazily(() => enableSecurity(session));
  const importer = createCassandraImport(access);
  return {
    name,
    settle,
    ...createCassandraExport(access),
    ...importer,
    write: async (kind, records, marker) => {
      if (records.some((record) => 'sealedSecurity' in record && record.sealedSecurity)) await enableSecurityOnce();
      await importer.write(kind, records, marker);
    },
    clear: async () => {
      for (const table of DATA_TABLES) await session.change(`TRUNCATE ${table}`);
    },
    readMarker: async () =>
      markers.cassandraMarker(await client.read(markers.READ_CASSANDRA_MARKER, [], { confirmed: 'each-quorum' })),
    setMarker: async (marker) => {
      const closedBy = isBox || !markers.isReadable(marker) ? marker : undefined;
      if (marker !== undefined) await writeCassandraMarker(client, marker);
      await setPseudoMigration(session, closedBy);
      const set = async (permission: string, { username }: { username: string }, isGranted: boolean) => {
        const [verb, preposition] = isGranted ? ['GRANT', 'TO'] : ['REVOKE', 'FROM'];
        for (const keyspace of KEYSPACES)
          await session.change(`${verb} ${permission} ON KEYSPACE ${keyspace} ${preposition} ${username}`);
      };
      await set('MODIFY', logins.dbwriter, marker === undefined);
      for (const role of SERVICE_ROLES) await set('SELECT', logins[role], closedBy === undefined);
      if (marker === undefined) await writeCassandraMarker(client, marker);
    },
  };
}

/** Keeps `cluster init` of every release from granting permissions. Older releases print the name in their error. */
async function setPseudoMigration(session: CqlSession, marker: markers.MoveMarker | undefined): Promise<void> {
  const table = 'picl_claims.schema_migrations';
  const row = `WHERE number = ${markers.MARKER_MIGRATION}`;
  if (marker === undefined) await session.executeSerial(`DELETE FROM ${table} ${row} IF EXISTS`, []);
  else
    await session.executeSerial(`UPDATE ${table} SET name = ? ${row} IF owner = null`, [
      markers.describeMarker(marker),
    ]);
}

/** Among millions of requests, some time out. Reads and plain writes are safe to repeat. */
function retryingClient(client: CassandraClient): CassandraClient {
  const options: Parameters<typeof retry>[1] = {
    shouldRetry: (error, attempt) => error instanceof StoreUnavailable && attempt <= RETRY_DELAYS_MS.length,
    pause: (_error, attempt) => sleep(RETRY_DELAYS_MS[attempt - 1]),
  };
  return {
    ...client,
    read: (...args) => retry(() => client.read(...args), options),
    write: (...args) => retry(() => client.write(...args), options),
  };
}
