/** Runs `picl-idp cluster migrate`, which applies pending Cassandra schema migrations and enables account security. */

import { openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { migrationText } from '../../../app/cassandra/admin/steps/schema.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { listPendingMigrations, migrateCassandra } from '../../../app/storage/cassandra/migrate.ts';
import { security } from '../../../app/storage/cassandra/migrations/0008-security.ts';
import { migrationTitle } from '../../../app/storage/cassandra/migrations/list.ts';
import { enableSecurity, isSecurityEnabled } from '../../../app/storage/cassandra/security-gate.ts';
import { OLDEST_VERSION, OLDEST_VERSION_COMMIT } from '../../../regions/oldest-version.ts';
import { processLabel } from '../../project/this-process.ts';
import { findNodesWithoutHeartbeat } from './alive.ts';
import { assertSingleMajorVersion } from './major-version.ts';
import { requireSchemaAgreement } from './one-schema.ts';
import { openTarget } from './open-target.ts';
import type { ClusterTarget } from './target.ts';

export interface MigrateOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly dryRun: boolean;
}

/** @throws SchemaRefused; ClusterRefused if a node is down; connection errors. */
export async function migrateAndPrint(
  environment: string | undefined,
  { json, ring, contact, dryRun }: MigrateOptions,
  output: Output,
): Promise<void> {
  const target = await openTarget({ environment, ring, contact });
  const migrations = await migrate(target, {
    dryRun,
    isOnAws: ring === undefined,
    onProgress: (line) => {
      if (!json) output.log(line);
    },
  });
  const { name } = target.plan;
  if (json) output.log(JSON.stringify({ ring: name, dryRun, steps: migrations }));
  else if (migrations.length === 0) output.log(`${name}: the schema is current`);
  else output.log(`${name}: ${dryRun ? 'would run' : 'ran'} ${migrations.join(', ')}`);
}

async function migrate(
  target: ClusterTarget,
  { dryRun, isOnAws, onProgress }: { dryRun: boolean; isOnAws: boolean; onProgress: (line: string) => void },
): Promise<readonly string[]> {
  const { plan, contact, login } = target;
  const session = await openCqlSession(contact, await login('operator'));
  try {
    const pending = await listPendingMigrations(session);
    // Such a cluster's services would stop opening it once account security is enabled.
    if (isOnAws && pending.includes(migrationTitle(security)))
      throw new ClusterRefused(
        `the schema of ${plan.name} is older than that of ${OLDEST_VERSION}: first deploy that version (commit ${OLDEST_VERSION_COMMIT})`,
      );
    const securitySteps = (await isSecurityEnabled(session)) ? [] : ['enable-account-security'];
    if (dryRun) return [...pending, ...securitySteps];
    // A migration waits for schema agreement on every node, so it would stall halfway if a node were down.
    const downNodes = await findNodesWithoutHeartbeat(session, { nodes: plan.nodes, clock: systemClock });
    if (downNodes.length > 0) {
      const names = downNodes.map(({ name, address }) => `${name} at ${address}`);
      throw new ClusterRefused(
        `no heartbeat from ${names.join(', ')}: start all Cassandra nodes before migrating the schema`,
      );
    }
    const versions = await Promise.all(
      ['local', 'peers_v2'].map((table) => session.read(`SELECT release_version FROM system.${table}`)),
    );
    assertSingleMajorVersion(
      versions.flat().flatMap(({ release_version: version }) => (typeof version === 'string' ? version : [])),
    );
    await requireSchemaAgreement(session, { target, clock: systemClock, onWaiting: onProgress });
    const migrations = await migrateCassandra(session, {
      nodes: plan.nodes.map(({ address }) => address),
      ...systemClock,
      ownerName: processLabel(),
      onProgress: (progress) => onProgress(migrationText(progress)),
    });
    if (securitySteps.length > 0) await enableSecurity(session);
    return [...migrations, ...securitySteps];
  } finally {
    await session.close();
  }
}
