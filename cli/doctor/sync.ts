/** `picl-idp doctor` checks of each storage node: its Aurora cluster, its schema, its secrets, and its registration. */

import { withDbwriters } from '../../app/cli/dbwriter-target.ts';
import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { assertRecordsDatabase } from '../../app/services/syncstorage/mysql/schema.ts';
import { DatabaseIncomplete } from '../../app/storage/completeness.ts';
import { MysqlUnsupported } from '../../app/storage/mysql/server-check.ts';
import { MigrationRefused } from '../../app/storage/sql/migrate.ts';
import { syncClusterName } from '../../lib/model/names.ts';
import { syncNodesOf, syncNodeUrl } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { readCluster } from '../aws/rds.ts';
import { declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { reconcileNodeSecrets } from '../aws/secrets/node-secrets.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';
import { usersPerNodeByPopulation } from '../cost/sync-capacity.ts';
import { NotInitialized } from '../mysql/aurora/setup.ts';
import { connectToSyncDatabase } from '../mysql/sync/connect.ts';
import { reachDbwriters } from '../remote/dbwriters.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { auroraOfferingsCheck, findInstanceProblem } from './aurora.ts';
import { type Check, checkEach, type Finding, fault, ok, type Result, regionsOf, warning } from './finding.ts';

interface RegisteredNode {
  readonly node: string;
  readonly load: number;
  readonly capacity: number;
  readonly closed: boolean;
  readonly down: boolean;
}

const NOT_DEPLOYED: Result = { verdict: 'cannot-tell', detail: 'not deployed yet' };

export const syncCheck: Check = {
  name: 'Sync storage',
  async run(context) {
    const { environment, stacks } = context;
    const databaseStacks = stacks.filter(({ layer }) => layer === 'syncdb');
    const nodeRegions = regionsOf(databaseStacks);
    const otherRegions = regionsOf(
      stacks.filter(({ layer, region }) => layer === 'services' && !nodeRegions.includes(region)),
    );
    const findings = [...(await findOrphanedClusters(environment, otherRegions))];
    const checks = {
      'Sync database cluster': checkCluster,
      'Sync schema': checkDatabase,
      'Sync secrets': checkSecrets,
      'Sync node': checkNode,
    };
    for (const stack of databaseStacks) {
      findings.push(...(await auroraOfferingsCheck.run({ ...context, stacks: [stack] })));
      for (const [subject, check] of Object.entries(checks)) {
        const result = await check(environment, stack).catch((error: unknown) => resultOfError(environment, error));
        findings.push({ subject: databaseStacks.length > 1 ? `${subject} ${stack.region}` : subject, ...result });
        if (result === NOT_DEPLOYED) break;
      }
    }
    return findings;
  },
};

/** With `keepsData`, a cluster stays in the account after `sync` is removed or moved. */
function findOrphanedClusters(environment: Environment, regions: readonly string[]): Promise<readonly Finding[]> {
  const subject = (region: string) => `orphaned Sync cluster ${region}`;
  return checkEach(regions, {
    subject,
    find: async (region) => {
      const name = syncClusterName(environment, region);
      const cluster = await readCluster(region, name);
      if (cluster === undefined || cluster.Status === 'deleting') return [];
      const detail = `${name} is in no template, but is billed and keeps the data of deleted accounts`;
      const remedy =
        'once its users have moved, delete its stacks, and then the cluster in the RDS console, with a final snapshot';
      return { subject: subject(region), ...fault(detail, remedy) };
    },
  });
}

function resultOfError({ name }: Environment, error: unknown): Result {
  const init = `npx picl-idp sync init ${name}`;
  if (error instanceof NotInitialized) return fault('it is not initialized', init);
  if (error instanceof MigrationRefused) return fault(error.message, `${init}, from the newest release`);
  if (error instanceof DatabaseIncomplete)
    return fault(error.problem, 'see "Recover the Sync database" in docs/runbook.md');
  if (error instanceof MysqlUnsupported) return fault(error.message, "correct the cluster's parameter group");
  return { verdict: 'cannot-tell', detail: explain(error) };
}

async function checkCluster(environment: Environment, stack: AssembledStack): Promise<Result> {
  const name = syncClusterName(environment, stack.region);
  if ((await readCluster(stack.region, name)) === undefined) return NOT_DEPLOYED;
  const problem = await findInstanceProblem(stack);
  if (problem === undefined) return ok(`all instances of ${name} are available`);
  return fault(problem, 'see "Sync database instance is down" in docs/runbook.md');
}

async function checkDatabase(environment: Environment, { region }: AssembledStack): Promise<Result> {
  await using cleanup = new AsyncDisposableStack();
  const { database } = await connectToSyncDatabase(environment, cleanup, region);
  await assertRecordsDatabase(database);
  return ok('the schema is current');
}

async function checkSecrets(environment: Environment): Promise<Result> {
  await using cleanup = new AsyncDisposableStack();
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  const secrets = declaredSecrets(environment);
  const stale = [...(await reconcileNodeSecrets(secrets, store, { dryRun: true }))];
  for (const secret of secrets.filter(({ kind }) => kind === 'sync-node'))
    if ((await store.stateOf(secret))?.currentVersion === undefined) stale.push(secret);
  if (stale.length === 0) return ok('token servers and storage instances have the same node secrets');
  const names = stale.map(({ name }) => name).join(', ');
  return fault(`missing or out of date: ${names}`, `npx picl-idp keys init ${environment.name}`);
}

async function checkNode(environment: Environment, { region }: AssembledStack): Promise<Result> {
  const { target, close } = await reachDbwriters(environment);
  const { nodes } = await withDbwriters(target, (writer) => writer.listNodes({ service: SYNC_SERVICE })).finally(close);
  return judgeNodes(environment, region, nodes);
}

/** @param region the region of the node to judge. */
export function judgeNodes(environment: Environment, region: string, nodes: readonly RegisteredNode[]): Result {
  const url = syncNodeUrl(environment, region);
  const command = (args: string) => `npx picl-idp nodes ${args} --environment ${environment.name}`;
  const own = nodes.find(({ node }) => node === url);
  const declared = syncNodesOf(environment);
  const hasTwoNodes = declared.length > 1;
  if (own === undefined) {
    const init = `npx picl-idp sync init ${environment.name}`;
    const deploy = `npx picl-idp deploy ${environment.name}; if that changes nothing, ${init}`;
    return fault(`${url} is not registered`, hasTwoNodes ? deploy : init);
  }
  if (own.down && hasTwoNodes)
    return fault(`${url} is marked down`, 'see "Reopen an evacuated storage node" in docs/runbook.md');
  if (own.down) return fault(`${url} is marked down`, `once it works: ${command(`update ${url} --no-down`)}`);
  const regionalUrls = environment.regions.map(({ name }) => syncNodeUrl(environment, name));
  const declaredUrls = declared.map(({ nodeUrl }) => nodeUrl);
  const former = nodes.find(({ node }) => !declaredUrls.includes(node) && regionalUrls.includes(node))?.node;
  if (former !== undefined)
    return fault(`${former} is registered, but in no template`, `${command(`drain ${former}`)}, then remove the node`);
  if (nodes.every(({ closed, down, load, capacity }) => closed || down || load >= capacity))
    return fault('no node accepts new users', command(`update ${url} ${own.closed ? '--no-closed' : '--capacity N'}`));
  const detail = `${url} has ${own.load} users`;
  const size = declared.find(({ nodeUrl }) => nodeUrl === url);
  const other = nodes.find(({ node }) => node !== url && declaredUrls.includes(node));
  if (size === undefined || other === undefined) return ok(detail);
  if (own.closed)
    return warning(`${detail}, and is closed to new and evacuated users`, command(`update ${url} --no-closed`));
  const total = own.load + other.load;
  const evacuated = `${detail}, and would have ${total} after an evacuation`;
  if (total > own.capacity)
    return warning(`${evacuated}, but is limited to ${own.capacity}`, command(`update ${url} --capacity N`));
  const { heavy, mozilla } = usersPerNodeByPopulation(environment, size);
  if (total <= heavy) return ok(detail);
  return warning(
    `${evacuated}, but fits an estimated ${heavy} heavy or ${mozilla} mozilla users`,
    `check its CPU metrics, and see npx picl-idp cost ${environment.name} --users ${total}`,
  );
}
