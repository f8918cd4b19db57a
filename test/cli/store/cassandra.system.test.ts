/** Moves to and from one real Cassandra node, which a ring file describes, while a dbwriter is connected to it. */

import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startBoxCassandra } from '../../../app/box/cassandra/cluster.ts';
import { findPorts } from '../../../app/box/network/ports.ts';
import { connectAsOperator, openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { initializeCluster } from '../../../app/cassandra/admin/initialize-cluster.ts';
import { CASSANDRA_ROLES } from '../../../app/cassandra/admin/logins.ts';
import { revokePermissions } from '../../../app/cassandra/admin/steps/roles.ts';
import { managementUrl } from '../../../app/cassandra/node/management/client.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { listPendingMigrations } from '../../../app/storage/cassandra/migrate.ts';
import { checkSchema } from '../../../app/storage/cassandra/schema-version.ts';
import { isSecurityEnabled } from '../../../app/storage/cassandra/security-gate.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { openStore } from '../../../app/storage/open.ts';
import { ringFileTarget } from '../../../cli/cassandra/cluster/ring-file.ts';
import type { ClusterTarget } from '../../../cli/cassandra/cluster/target.ts';
import { readAllLogins } from '../../../cli/cassandra/cluster/target.ts';
import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import { lazySession } from '../../../cli/cassandra/ring/session.ts';
import { createScan } from '../../../cli/store/cassandra/scan.ts';
import { openClusterStore } from '../../../cli/store/cassandra/store.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { eventually } from '../../../tools/waiting.ts';
import { REQUESTER } from '../../app/storage/records.ts';
import { disableSecurity } from '../../support/disable-security.ts';
import { SESSION_IDLE_MS, SILENT } from '../../support/store-fixture.ts';
import { addAccount } from '../../support/stores.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { fill, OWNER, observe } from './sample.ts';
import { asDbwriter, HOST, move, sqliteStore, type TestStore } from './stores.ts';

const WAIT = { timeoutMs: 120_000, intervalMs: 1000 };

async function startCluster(cleanup: AsyncDisposableStack) {
  const folder = tempDir(memoryTmpdir());
  const ports = await findPorts({ cassandraCql: 0, cassandraInternode: 0, cassandraManagement: 0, cassandraJmx: 0 });
  const { child, bringUp, connection } = await startBoxCassandra({
    folder,
    secretsFolder: folder,
    ports,
    log: SILENT,
    onFatalExit: () => undefined,
    jarsFolder: await fetchCassandra({ root: process.cwd() }),
    output: (stream) => stream.resume(),
  });
  cleanup.defer(() => child.stop());
  await bringUp();
  for (const role of CASSANDRA_ROLES)
    cpSync(join(folder, `ring-role-${role}.json`), join(folder, `ring-role/${role}.json`));
  const { contactPoints: address, port: cqlPort, dataCentre } = connection;
  const node = { name: 'ring-1', dataCentre, rack: 'local', address, cqlPort, seed: true };
  const nodes = [{ ...node, managementUrl: managementUrl(ports.cassandraManagement) }];
  const regions = [{ name: dataCentre, holds: 'everything', replicationFactor: 1, nodes }];
  const file = join(folder, 'ring.json');
  writeFileSync(
    file,
    JSON.stringify({ clusterName: 'one', supervisor: join(folder, 'none'), secretsFolder: folder, regions }),
  );
  const dbwriter = openStore({
    settings: {
      STORE: 'cassandra',
      CASSANDRA_CONTACT_POINTS: [address],
      CASSANDRA_PORT: cqlPort,
      CASSANDRA_DATA_CENTRE: dataCentre,
      CASSANDRA_ROLE_SECRET: connection.roleSecrets.DBWRITER,
      CASSANDRA_REQUESTS_MAX: 1024,
      CASSANDRA_REQUEST_MS_MAX: 60_000,
      CASSANDRA_CONFIRMATIONS_MAX: 128,
      CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX: 10_000,
    },
    region: dataCentre,
    accountsHost: HOST,
    sessionIdleMs: SESSION_IDLE_MS,
    migrate: false,
    now: Date.now,
    log: SILENT,
  });
  cleanup.defer(() => dbwriter.close());
  return { target: ringFileTarget(file, { contact: undefined }), dbwriter, bringUp };
}

/** Scans one row at a time. The second query fails in the middle of a partition, which narrows the token range. */
async function scanDevicesWithFailure({ contact, login }: ClusterTarget): Promise<readonly unknown[]> {
  const { client, close } = await connectAsOperator(contact, await login('operator'));
  let queries = 0;
  const execute = (...args: unknown[]) =>
    ++queries === 2 ? Promise.reject(new Error('too many tombstones')) : Reflect.apply(client.execute, client, args);
  const ids: unknown[] = [];
  let after: string | undefined;
  do {
    const page = await createScan({ execute })({ table: 'picl.devices', key: 'uid', columns: 'id' }, after, 1);
    ids.push(...page.rows.map(({ id }) => id));
    after = page.next;
  } while (after !== undefined);
  await close();
  return ids;
}

test('every kind of record makes the round trip, and Cassandra enforces the pause', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { target, dbwriter, bringUp } = await startCluster(cleanup);
  const opened = await openClusterStore(target, { cleanup, onNotice: () => undefined });
  const cassandra: TestStore = { open: async () => opened, dbwriter: () => dbwriter };
  const sqlite = sqliteStore();
  const before = await asDbwriter(sqlite, (store) => fill(store).then(() => observe(store)));
  const session = cleanup.adopt(lazySession(target), ({ close }) => close());
  await disableSecurity(target);
  expect(await isSecurityEnabled(session)).toBe(false);
  await move(sqlite, cassandra);
  expect(await isSecurityEnabled(session)).toBe(true);
  // Cassandra caches permissions.
  expect(await eventually(() => observe(dbwriter), WAIT)).toEqual(before);
  expect(await scanDevicesWithFailure(target)).toEqual(before.devices[0]?.map(({ device }) => device.id));

  await eventually(() => dbwriter.unlockAccount(OWNER), WAIT);
  const unlocked = await observe(dbwriter);
  expect(unlocked.byUid[0]?.lockedAt).toBeNull();
  await move(cassandra, sqlite, { overwrite: true, open: false });
  await expect(addAccount(dbwriter, 10)).rejects.toMatchObject({ name: 'StoreUnavailable' });
  expect(await observe(dbwriter)).toEqual(unlocked);
  await expect(bringUp()).rejects.toThrow('is unfinished');

  await move(cassandra, sqlite);
  expect(await asDbwriter(sqlite, observe)).toEqual(unlocked);
  await eventually(() => expect(dbwriter.accountByUid(OWNER.uid, REQUESTER)).rejects.toThrow(StoreUnavailable), WAIT);
  await expect(checkSchema(session)).rejects.toThrow(`the accounts were moved to ${sqlite.file}`);
}, 1_800_000);

test('init enables account security only on a new cluster, and rejects an incomplete schema', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { target } = await startCluster(cleanup);
  const { plan, contact } = target;
  const logins = await readAllLogins(target);
  const session = cleanup.adopt(lazySession(target), ({ close }) => close());
  const hosts = cleanup.adopt(target.openHosts(), (opened) => opened.close());
  // Only the route leads to the node, as with a tunnel.
  const routed = { ...contact, port: 0, route: async () => contact };
  const init = async () => {
    await initializeCluster({
      plan,
      contact: routed,
      logins,
      hosts,
      enablesSecurity: true,
      atOnce: 1,
      ownerName: 'test',
      open: openCqlSession,
      clock: systemClock,
      onProgress: () => undefined,
    });
    return isSecurityEnabled(session);
  };
  await disableSecurity(target);
  expect(await init()).toBe(false);
  // Without permissions and accounts, the cluster is as it was before its first init finished.
  await revokePermissions(session, logins);
  expect(await init()).toBe(true);
  // A restore also revokes the permissions.
  await disableSecurity(target);
  await session.write('INSERT INTO picl_claims.accounts (normalized_email) VALUES (?)', ['ana@example.org']);
  await revokePermissions(session, logins);
  expect(await init()).toBe(false);

  const operator = cleanup.adopt(await openCqlSession(contact, logins.operator), (opened) => opened.close());
  await operator.change('ALTER TABLE picl_claims.accounts DROP sealed_security');
  await operator.change('DROP TABLE picl.devices');
  const gaps = 'is incomplete: it lacks column picl_claims.accounts.sealed_security, table picl.devices:';
  await expect(checkSchema(operator)).rejects.toThrow(gaps);
  await expect(init()).rejects.toThrow(gaps);
  await operator.change('DROP TABLE picl_claims.schema_migrations');
  await expect(listPendingMigrations(operator)).rejects.toThrow('it lacks its migration history');
}, 1_800_000);
