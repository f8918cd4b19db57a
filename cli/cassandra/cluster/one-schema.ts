/** Checks that all Cassandra nodes have the same schema version before a migration runs. */

import type { CqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import type { Clock } from '../../../app/platform/concurrency/waiting.ts';
import { awaitAgreement, SchemaDisagreement } from '../../../app/storage/cassandra/schema-agreement.ts';
import type { ClusterTarget } from './target.ts';

interface AgreementDeps {
  readonly target: Pick<ClusterTarget, 'cliArguments' | 'plan'>;
  readonly clock: Clock;
  readonly onWaiting: (reason: string) => void;
}

/** Returns the command line for a rolling restart. */
export function rollCommand({ cliArguments }: Pick<ClusterTarget, 'cliArguments'>): string {
  return `npx picl-idp ring roll ${cliArguments}`;
}

/** Waits for schema agreement. @throws ClusterRefused naming the nodes that disagree. */
export async function requireSchemaAgreement(
  session: Pick<CqlSession, 'read'>,
  { target, clock, onWaiting }: AgreementDeps,
): Promise<void> {
  const nodes = target.plan.nodes.map(({ address }) => address);
  try {
    await awaitAgreement(session, { nodes, ...clock, onWaiting });
  } catch (error) {
    if (!(error instanceof SchemaDisagreement)) throw error;
    throw new ClusterRefused(
      `${error.message}. A restart makes a node pull the schema: run ${rollCommand(target)}, then try again`,
    );
  }
}
