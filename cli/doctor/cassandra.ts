/**
 * `picl-idp doctor` check that the Cassandra cluster is up and matches its plan (the expected configuration): nodes,
 * replication, roles, permissions and schema. Findings call the cluster `ring`.
 */

import {
  KEYSPACES,
  type Replication,
  replicationOf,
  systemReplication,
} from '../../app/cassandra/admin/cluster-plan.ts';
import { LoginRefused, RingAtFault } from '../../app/cassandra/admin/connect-error.ts';
import { type CqlSession, openCqlSession } from '../../app/cassandra/admin/cql-session.ts';
import { findLocationErrors } from '../../app/cassandra/admin/locations.ts';
import {
  type CassandraLogin,
  type CassandraLogins,
  type ServiceRole,
  withoutPreviousCredentials,
} from '../../app/cassandra/admin/logins.ts';
import {
  describeReplication,
  matchesReplication,
  readReplicatingRegions,
  readReplication,
  replicationText,
} from '../../app/cassandra/admin/replication.ts';
import { DEFAULT_SUPERUSER } from '../../app/cassandra/admin/sessions.ts';
import {
  diffPermissions,
  findUnplannedRoles,
  readRoleState,
  SERVICE_ROLES,
  unplannedRoleFix,
} from '../../app/cassandra/admin/steps/roles.ts';
import { SYSTEM_KEYSPACES } from '../../app/cassandra/admin/steps/system-keyspaces.ts';
import { isReplicationFixed, REPLICATION_MISMATCH_FIX } from '../../app/cassandra/admin/steps/verify-topology.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { activeFence } from '../../app/storage/cassandra/fences.ts';
import { schemaDisagreement } from '../../app/storage/cassandra/schema-agreement.ts';
import { checkSchema, SchemaRefused } from '../../app/storage/cassandra/schema-version.ts';
import { rollCommand } from '../cassandra/cluster/one-schema.ts';
import { type ClusterTarget, initCommand, readAllLogins } from '../cassandra/cluster/target.ts';
import { type Check, checkEach, type Finding } from './finding.ts';
import { checkNodeHeartbeats } from './ring-nodes.ts';
import { checkRepairs } from './ring-repairs.ts';

export const cassandraCheck: Check = {
  name: 'ring',
  async run({ environment, contact }) {
    const { createClusterTarget } = await import('../cassandra/cluster/environment-target.ts');
    const target = createClusterTarget(environment, { contact });
    if (target === undefined) return [];
    const findings = await checkCassandra(target);
    const [otherRegion] = target.otherContacts;
    // A single finding means that the connection failed.
    if (findings.length > 1 || otherRegion === undefined) return findings;
    const otherFindings = await checkCassandra({ ...target, contact: otherRegion });
    return otherFindings.length > 1 ? [...findings, ...otherFindings] : findings;
  },
};

/** Runs all cluster checks, or reports why no connection could be opened. */
export async function checkCassandra(target: ClusterTarget): Promise<readonly Finding[]> {
  let session: CqlSession;
  try {
    session = await openCqlSession(target.contact, await target.login('operator'));
  } catch (error) {
    return [connectionFailure(error, target)];
  }
  try {
    return await runChecks(target, session);
  } finally {
    await session.close();
  }
}

/**
 * Reports a failed connection. An unreachable cluster is inconclusive rather than a failure, because the cluster does
 * not exist before the first deploy, and neither does an instance to tunnel through.
 */
function connectionFailure(error: unknown, target: ClusterTarget): Finding {
  const { contact } = target;
  const subject = `ring at ${contact.host}:${contact.port}`;
  const remedy = `for a new cluster, run ${initCommand(target)}; otherwise store the role's current password in its secret`;
  return loginFailure(error, { subject, remedy }) ?? { subject, verdict: 'cannot-tell', detail: explain(error) };
}

/** Reports a failed login to a reachable node. @param remedy the fix for a rejected password. */
function loginFailure(error: unknown, { subject, remedy }: { subject: string; remedy: string }): Finding | undefined {
  if (error instanceof LoginRefused) return { subject, verdict: 'fault', detail: error.message, remedy };
  if (!(error instanceof RingAtFault)) return undefined;
  return { subject, verdict: 'fault', detail: error.what, remedy: error.remedy };
}

async function runChecks(target: ClusterTarget, session: CqlSession): Promise<readonly Finding[]> {
  const { plan, login } = target;
  const systemKeyspaceReplication = systemReplication(plan);
  const keyspaces: readonly (readonly [string, Replication])[] = [
    ...SYSTEM_KEYSPACES.map((name) => [name, systemKeyspaceReplication] as const),
    ...KEYSPACES.map((name) => [name, replicationOf(plan, name)] as const),
  ];
  const checks: readonly { readonly subject: string; readonly find: () => Promise<Finding | readonly Finding[]> }[] = [
    { subject: 'ring nodes', find: () => checkNodeHeartbeats(session, target) },
    { subject: 'ring repairs', find: () => checkRepairs(target) },
    { subject: 'ring places', find: () => checkNodeLocations(session, plan) },
    ...keyspaces.map(([name, expected]) => ({
      subject: `keyspace ${name}`,
      find: () => checkKeyspace(session, { name, wanted: expected, target }),
    })),
    { subject: 'ring role operator', find: () => checkOperatorRole(target) },
    ...SERVICE_ROLES.map((role) => ({
      subject: `ring role ${role}`,
      find: async () => checkRole(session, { role, target, login: await login(role) }),
    })),
    { subject: `ring role ${DEFAULT_SUPERUSER}`, find: () => checkDefaultSuperuser(session, target) },
    { subject: 'other ring roles', find: async () => checkUnexpectedRoles(session, await readAllLogins(target)) },
    { subject: 'ring schema', find: () => checkSchemaState(session, target) },
    { subject: 'fences', find: () => checkFences(session) },
  ];
  return checkEach(checks, { subject: ({ subject }) => subject, find: ({ find }) => find() });
}

async function checkNodeLocations(session: CqlSession, plan: ClusterTarget['plan']): Promise<readonly Finding[]> {
  const subject = 'ring places';
  const errors = await findLocationErrors(session, plan);
  if (errors.length === 0) return [{ subject, verdict: 'ok', detail: 'data centers and racks match the plan' }];
  return errors.map(({ what, remedy }) => ({ subject, verdict: 'fault', detail: what, remedy }));
}

async function checkKeyspace(
  session: CqlSession,
  { name, wanted: expected, target }: { name: string; wanted: Replication; target: ClusterTarget },
): Promise<Finding> {
  const subject = `keyspace ${name}`;
  const actual = await readReplication(session, name);
  const expectedText = replicationText(expected);
  if (matchesReplication(actual, expected)) return { subject, verdict: 'ok', detail: `replicas ${expectedText}` };
  const remedy = isReplicationFixed(name, actual) ? REPLICATION_MISMATCH_FIX : initCommand(target);
  return { subject, verdict: 'fault', detail: `${describeReplication(actual)}, expected ${expectedText}`, remedy };
}

async function checkRole(
  session: CqlSession,
  { role, target, login }: { role: ServiceRole; target: ClusterTarget; login: CassandraLogin },
): Promise<Finding> {
  const subject = `ring role ${role}`;
  const failure = (detail: string): Finding => ({ subject, verdict: 'fault', detail, remedy: initCommand(target) });
  const roleState = await readRoleState(session, login.username);
  if (roleState === undefined) return failure('does not exist or cannot log in');
  if (roleState.isSuperuser) return failure('is a superuser');
  try {
    await (await openCqlSession(target.contact, withoutPreviousCredentials(login))).close();
  } catch (error) {
    const loginFinding = loginFailure(error, { subject, remedy: initCommand(target) });
    if (loginFinding === undefined) throw error;
    return loginFinding;
  }
  const { missing, excess } = await diffPermissions(session, { role, name: login.username });
  const formatPermissions = (permissions: typeof missing) =>
    permissions.map(({ permission, resource }) => `${permission} on ${resource}`).join(', ');
  if (missing.length > 0) return failure(`lacks ${formatPermissions(missing)}`);
  if (excess.length > 0) return failure(`has excess permissions: ${formatPermissions(excess)}`);
  return { subject, verdict: 'ok', detail: 'can log in and has exactly the required permissions' };
}

/**
 * Checks that the `operator` role can log in with its newest password. The open session does not prove this, because it
 * may have fallen back to the previous password (`login.before`).
 */
async function checkOperatorRole(target: ClusterTarget): Promise<Finding> {
  const subject = 'ring role operator';
  const login = await target.login('operator');
  if (login.before !== undefined) {
    try {
      await (await openCqlSession(target.contact, withoutPreviousCredentials(login))).close();
    } catch (error) {
      const loginFinding = loginFailure(error, { subject, remedy: initCommand(target) });
      if (loginFinding === undefined) throw error;
      return loginFinding;
    }
  }
  return { subject, verdict: 'ok', detail: 'can log in with the newest password in its secret' };
}

async function checkDefaultSuperuser(session: CqlSession, target: ClusterTarget): Promise<Finding> {
  const subject = `ring role ${DEFAULT_SUPERUSER}`;
  if ((await readRoleState(session, DEFAULT_SUPERUSER)) === undefined)
    return { subject, verdict: 'ok', detail: 'has been removed' };
  const remedy = initCommand(target);
  return { subject, verdict: 'fault', detail: 'still exists, and its default password is public', remedy };
}

async function checkUnexpectedRoles(session: CqlSession, logins: CassandraLogins): Promise<readonly Finding[]> {
  const subject = 'other ring roles';
  const unexpectedRoles = await findUnplannedRoles(session, logins);
  if (unexpectedRoles.length === 0) return [{ subject, verdict: 'ok', detail: 'there are none' }];
  return unexpectedRoles.map((role) => ({
    subject,
    verdict: 'fault',
    detail: `unexpected role ${role}`,
    remedy: unplannedRoleFix(role),
  }));
}

async function checkSchemaState(
  session: CqlSession,
  { plan, cliArguments: targetArgs }: ClusterTarget,
): Promise<readonly Finding[]> {
  const subject = 'ring schema';
  const addresses = plan.nodes.map(({ address }) => address);
  const disagreement = await schemaDisagreement(session, addresses);
  const remedy = `running nodes agree within seconds: start any that are down, then restart any that still disagree: ${rollCommand({ cliArguments: targetArgs })}`;
  const disagreementFindings: readonly Finding[] =
    disagreement === undefined
      ? []
      : [{ subject, verdict: 'fault', detail: `schema disagreement: ${disagreement}`, remedy }];
  try {
    await checkSchema(session);
    return [...disagreementFindings, { subject, verdict: 'ok', detail: 'compatible with this release' }];
  } catch (error) {
    if (!(error instanceof SchemaRefused)) throw error;
    // The error suggests a command that does not name the cluster, so append the environment name or `--ring FILE`.
    const fixCommand = error.remedy.replace(/^run (picl-idp cluster \w+)$/, `npx $1 ${targetArgs}`);
    return [...disagreementFindings, { subject, verdict: 'fault', detail: error.what, remedy: fixCommand }];
  }
}

/**
 * Reports whether a region is fenced (declared lost by an operator). A fence is deliberate, so the check always passes.
 * The finding helps to explain rejected requests and 503 responses.
 */
async function checkFences(session: CqlSession): Promise<Finding> {
  const rows = await session.read("SELECT region, fenced, at FROM picl.fences WHERE scope = 'all'");
  const fence = activeFence(rows, await readReplicatingRegions(session));
  const detail = fence === undefined ? 'no region is fenced' : `${fence.region} is fenced by an operator`;
  return { subject: 'fences', verdict: 'ok', detail };
}
