/**
 * Emulates the backups of the accounts' Aurora clusters: manual snapshots, and the retained backup of a deleted
 * cluster, which has only its last state. A backup is a logical copy in memory.
 */

import { randomUUID } from 'node:crypto';
import { COLLATION } from '../../../app/storage/mysql/server-check.ts';
import { query, type Row } from '../../../app/store-move/sql/export.ts';
import { MYSQL_DATABASE } from '../../../lib/model/names.ts';
import type { Moto } from '../../moto/moto.ts';
import type { Operations } from '../aws/api-proxy.ts';
import { type AwsCall, stringParameter } from '../aws/call.ts';
import { AwsApiError } from '../aws/response.ts';
import type { ClusterSpec, GlobalDatabase, Member } from './global-database.ts';

interface Backup {
  readonly region: string;
  readonly cluster: string;
  /** A snapshot's ARN, or a deleted cluster's resource id. */
  readonly id: string;
  readonly at: Date;
  readonly master: ClusterSpec['master'];
  readonly tables: readonly { readonly name: string; readonly definition: string; readonly rows: readonly Row[] }[];
}

interface BackupDeps {
  readonly moto: Pick<Moto, 'call'>;
  readonly database: GlobalDatabase;
  /** Holds the servers of restored clusters. Each has its own master user, so none becomes a replica. */
  readonly restored: GlobalDatabase;
  /** Makes a restored cluster reachable at its endpoint. */
  readonly onRestored?: (member: Member, endpoint: string) => Promise<void>;
  readonly onDeleted?: (member: Member) => Promise<void>;
}

/** RDS changes a password after it has responded. */
const PASSWORD_DELAY_MS = 1000;

export function backupOperations({ moto, database, restored, onRestored, onDeleted }: BackupDeps): Operations {
  const snapshots: Backup[] = [];
  const retained: Backup[] = [];
  const callMoto = ({ region }: AwsCall, operation: string, parameters: object) =>
    moto.call({ service: 'rds', region, operation, parameters });
  const memberIn = ({ members }: GlobalDatabase, call: AwsCall) =>
    members.find(({ region, arn }) => region === call.region && arn.endsWith(`:${clusterOf(call)}`));
  const findSnapshot = (call: AwsCall, field: string) => {
    const id = stringParameter(call, field);
    const found = snapshots.find((one) => one.region === call.region && (one.id === id || one.id.endsWith(`:${id}`)));
    if (found === undefined) throw new AwsApiError('DBClusterSnapshotNotFoundFault', `${id} not found`, 404);
    return found;
  };
  const restore = async (call: AwsCall, { master, tables }: Backup) => {
    const request = { Engine: 'aurora-mysql', MasterUsername: master?.username, MasterUserPassword: master?.password };
    const created = await callMoto(call, 'CreateDBCluster', { DBClusterIdentifier: clusterOf(call), ...request });
    const { DBClusterArn: arn, Endpoint: endpoint } = Object(created).DBCluster;
    const member = await restored.add({ region: call.region, arn, hostNames: [endpoint], variables: {}, master });
    await loadTables(member, tables);
    await onRestored?.(member, endpoint);
    return {};
  };
  return {
    'rds:CreateDBClusterSnapshot': async (call) => {
      const member = memberIn(database, call);
      if (member === undefined) throw new AwsApiError('DBClusterNotFoundFault', `${clusterOf(call)} not found`, 404);
      const name = stringParameter(call, 'DBClusterSnapshotIdentifier');
      const snapshot = await backUp(member, database, member.arn.replace(/cluster:.*/, `cluster-snapshot:${name}`));
      snapshots.push(snapshot);
      return { DBClusterSnapshot: describeSnapshot(snapshot) };
    },
    'rds:DescribeDBClusterSnapshots': (call) => {
      const field = 'DBClusterSnapshotIdentifier';
      const inRegion = snapshots.filter(({ region }) => region === call.region);
      const found = field in call.parameters ? [findSnapshot(call, field)] : inRegion;
      return { DBClusterSnapshots: { DBClusterSnapshot: found.map(describeSnapshot) } };
    },
    'rds:DescribeDBClusterAutomatedBackups': (call) => {
      const found = retained.filter(({ region }) => region === call.region);
      return { DBClusterAutomatedBackups: { DBClusterAutomatedBackup: found.map(describeRetained) } };
    },
    'rds:RestoreDBClusterFromSnapshot': (call) => restore(call, findSnapshot(call, 'SnapshotIdentifier')),
    'rds:RestoreDBClusterToPointInTime': (call) => {
      const backup = retained.find(({ id }) => id === stringParameter(call, 'SourceDbClusterResourceId'));
      return backup && restore(call, backup);
    },
    'rds:ModifyDBCluster': (call) => {
      const member = memberIn(restored, call);
      const password = stringParameter(call, 'MasterUserPassword');
      if (member === undefined || password === undefined) return undefined;
      const change = () => query(member.admin.database, 'alter user operator identified by ?', [password]);
      setTimeout(() => change().catch(console.error), PASSWORD_DELAY_MS);
      return {};
    },
    'rds:DeleteDBCluster': async (call) => {
      const owner = memberIn(restored, call) === undefined ? database : restored;
      const member = memberIn(owner, call);
      if (member === undefined) return undefined;
      // Moto refuses if the cluster has deletion protection or instances.
      await callMoto(call, 'DeleteDBCluster', { DBClusterIdentifier: clusterOf(call), SkipFinalSnapshot: true });
      if (stringParameter(call, 'DeleteAutomatedBackups') === 'false')
        retained.push(await backUp(member, owner, `cluster-${randomUUID()}`));
      await onDeleted?.(member);
      await owner.remove(member);
      return {};
    },
  };
}

function clusterOf(call: AwsCall): string {
  return stringParameter(call, 'DBClusterIdentifier') ?? '';
}

function describeSnapshot({ id, cluster, at }: Backup) {
  return {
    DBClusterSnapshotArn: id,
    DBClusterIdentifier: cluster,
    SnapshotCreateTime: at.toISOString(),
    SnapshotType: 'manual',
    Status: 'available',
  };
}

function describeRetained({ id, cluster, at }: Backup) {
  const RestoreWindow = { EarliestTime: new Date(Number(at) - 1000).toISOString(), LatestTime: at.toISOString() };
  return { DBClusterIdentifier: cluster, DbClusterResourceId: id, Status: 'retained', RestoreWindow };
}

/** One transaction reads all tables, so the copy is consistent. */
function backUp({ region, arn, admin }: Member, { master }: GlobalDatabase, id: string): Promise<Backup> {
  const transaction = admin.database.transaction().setIsolationLevel('repeatable read');
  return transaction.execute(async (session) => {
    const tables = [];
    for (const row of await query(session, `show tables in ${MYSQL_DATABASE}`)) {
      const name = `${MYSQL_DATABASE}.\`${Object.values(row)[0]}\``;
      const [shown] = await query(session, `show create table ${name}`);
      const definition = String(shown?.['Create Table']).replace(/`\w+`/, name);
      tables.push({ name, definition, rows: await query(session, `select * from ${name}`) });
    }
    return { region, cluster: String(arn.split(':').at(-1)), id, at: new Date(), master, tables };
  });
}

async function loadTables({ admin: { database } }: Member, tables: Backup['tables']): Promise<void> {
  await query(database, `create database ${MYSQL_DATABASE} character set utf8mb4 collate ${COLLATION}`);
  for (const { name, definition, rows } of tables) {
    await query(database, definition);
    for (const values of rows.map(Object.values))
      await query(database, `insert into ${name} values (${values.map(() => '?')})`, values);
  }
}
