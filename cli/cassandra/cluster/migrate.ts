/** Runs `picl-idp cluster migrate`, which applies pending Cassandra schema migrations. */

import { openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { ClusterRefused } from '../../../app/cassandra/admin/gate.ts';
import { migrationText } from '../../../app/cassandra/admin/steps/schema.ts';
import type { Endpoint, Output } from '../../../app/cli/options.ts';
import { listPendingMigrations, migrateCassandra } from '../../../app/storage/cassandra/migrate.ts';
import { runner, systemClock } from '../../this-process.ts';
import { silentNodes } from './alive.ts';
import { refuseMixedMajors } from './major-version.ts';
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
  const steps = await migrate(target, {
    dryRun,
    onProgress: (line) => {
      if (!json) output.log(line);
    },
  });
  const { name } = target.plan;
  if (json) output.log(JSON.stringify({ ring: name, dryRun, steps }));
  else if (steps.length === 0) output.log(`${name}: the schema is current`);
  else output.log(`${name}: ${dryRun ? 'would run' : 'ran'} ${steps.join(', ')}`);
}

async function migrate(
  target: ClusterTarget,
  { dryRun, onProgress }: { dryRun: boolean; onProgress: (line: string) => void },
): Promise<readonly string[]> {
  const { plan, contact, login } = target;
  const session = await openCqlSession(contact, await login('operator'));
  try {
    if (dryRun) return await listPendingMigrations(session);
    // A migration waits for schema agreement on every node, so it would stall halfway if a node were down.
    const silent = await silentNodes(session, { nodes: plan.nodes, clock: systemClock });
    if (silent.length > 0) {
      const names = silent.map(({ name, address }) => `${name} at ${address}`);
      throw new ClusterRefused(
        `no heartbeat from ${names.join(', ')}: start all Cassandra nodes before migrating the schema`,
      );
    }
    const versions = await Promise.all(
      ['local', 'peers_v2'].map((table) => session.read(`SELECT release_version FROM system.${table}`)),
    );
    refuseMixedMajors(
      versions.flat().flatMap(({ release_version: version }) => (typeof version === 'string' ? version : [])),
    );
    await requireSchemaAgreement(session, { target, clock: systemClock });
    return await migrateCassandra(session, {
      nodes: plan.nodes.map(({ address }) => address),
      ...systemClock,
      runner: runner(),
      onProgress: (progress) => onProgress(migrationText(progress)),
    });
  } finally {
    await session.close();
  }
}
