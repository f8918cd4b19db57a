/** Runs `picl-idp sync init`, `sync migrate` and `keys renew --sync`. All are safe to repeat. */

import { withDbwriters } from '../../../app/cli/dbwriter-target.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { waitForCondition } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { setUpRecordsDatabase } from '../../../app/services/syncstorage/mysql/schema.ts';
import { ensureUser } from '../../../app/storage/mysql/roles.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { servingRegions, syncNodesOf } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { declaredSecrets } from '../../aws/secrets/declared-secrets.ts';
import { reachDbwriters } from '../../remote/dbwriters.ts';
import { createDatabase, logInToWriter, rotatePasswords, type SetupOptions } from '../aurora/setup.ts';
import { reachSyncDatabase, type SyncDatabase, selectSyncNodes } from './connect.ts';
import { requireKnownNode } from './known-node.ts';
import { createNodeProbe } from './probe.ts';

/** The most that `nodes update --capacity` accepts. Aurora's storage grows by itself, so the node is never full. */
const NODE_CAPACITY = 999_999_999;
/** Instances find the new schema within seconds, but a name that had failed over needs about 90 s to return. */
const NODE_TIMEOUT_MS = 300_000;

interface SyncSetupOptions {
  readonly json: boolean;
  /** A migration must not bring back a node that an operator has removed. */
  readonly registers: boolean;
  /** @default - every node */
  readonly region?: string | undefined;
}

/** Writes no secret, so that it also works in the second region while the primary region is down. */
export async function setUpSyncAndPrint(
  environment: Environment,
  options: SyncSetupOptions,
  output: Output,
): Promise<void> {
  const nodes = [];
  for (const { region } of selectSyncNodes(environment, options.region))
    nodes.push(await setUpNode(environment, { ...options, region: region.name }, output));
  // Scripts that know only one node read its fields at the top level.
  if (options.json) output.log(JSON.stringify({ environment: environment.name, ...nodes[0], nodes }));
}

async function setUpNode(environment: Environment, { json, registers, region }: SyncSetupOptions, output: Output) {
  await using cleanup = new AsyncDisposableStack();
  const target = await reachSyncDatabase(environment, cleanup, region);
  await createDatabase(target, cleanup);
  const { database } = await logInToWriter(target, cleanup);
  const steps = await setUpRecordsDatabase(database, await target.serviceLogin());
  const { name } = environment;
  const summary = steps.length === 0 ? 'the Sync schema is current' : `ran ${steps.join(', ')}`;
  if (!json) output.log(`${name}: ${summary}${syncNodesOf(environment).length > 1 ? ` in ${target.region}` : ''}`);
  if (registers) await waitForNode(environment, target, output);
  const state = registers ? await registerNode(environment, target, output) : undefined;
  if (!json && state !== undefined) output.log(`${name}: the node ${target.node} is registered and ${state}`);
  return { steps, node: target.node, state };
}

async function waitForNode(environment: Environment, { node, region }: SyncDatabase, output: Output): Promise<void> {
  const probe = await createNodeProbe(environment, node, region);
  const onWaiting = (reason: string) => output.error(`Waiting for ${node}: ${reason}`);
  await waitForCondition({ what: node, timeoutMs: NODE_TIMEOUT_MS, clock: systemClock, onWaiting }, probe);
}

/** A node that is already registered keeps its capacity and state. */
async function registerNode(
  environment: Environment,
  { node, region }: SyncDatabase,
  output: Output,
): Promise<'open' | 'closed' | 'down'> {
  const regions = new Set([region, ...servingRegions(environment).map(({ name }) => name)]);
  const dbwriters = await reachDbwriters(environment, [...regions]);
  const { nodes } = await withDbwriters(dbwriters.target, async (writer) => {
    const before = await writer.listNodes({ service: SYNC_SERVICE });
    if (!before.nodes.some((candidate) => candidate.node === node))
      await requireKnownNode(environment, { url: node, region }, { warn: (text) => output.error(text) });
    const { outcome } = await writer.addNode({ service: SYNC_SERVICE, node, capacity: NODE_CAPACITY });
    if (outcome === 'unknown-service') throw new Error(`cannot register ${node}: the store lacks ${SYNC_SERVICE}`);
    return writer.listNodes({ service: SYNC_SERVICE });
  }).finally(dbwriters.close);
  const registered = nodes.find((candidate) => candidate.node === node);
  if (registered?.down) return 'down';
  return registered?.closed ? 'closed' : 'open';
}

/** Replaces the password of the storage instances, which need no restart. */
export async function renewSyncLoginAndPrint(
  environment: Environment,
  { json, dryRun = false }: SetupOptions,
  output: Output,
): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  // The nodes share the secret, so a database that missed a rotation would lock out its instances after the next one.
  const connections = new Map<SyncDatabase, SqlConnection>();
  for (const { region } of selectSyncNodes(environment)) {
    const target = await reachSyncDatabase(environment, cleanup, region.name);
    connections.set(target, await logInToWriter(target, cleanup));
  }
  const secrets = declaredSecrets(environment).filter(({ kind }) => kind === 'sync-mysql-role');
  const apply = async () => {
    for (const [target, { database }] of connections) await ensureUser(database, await target.serviceLogin(), {});
  };
  if (!dryRun) await rotatePasswords(secrets, apply, { json, output });
  const text = `${environment.name}: ${dryRun ? 'would replace' : 'replaced'} the MySQL password of syncstorage`;
  output.log(json ? JSON.stringify({ environment: environment.name, dryRun, roles: ['syncstorage'] }) : text);
}
