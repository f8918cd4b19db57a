/** `picl-idp doctor` checks of Aurora MySQL: that it can be deployed and, once it is, that it can serve. */

import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { DatabaseIncomplete } from '../../app/storage/completeness.ts';
import { describeMarker } from '../../app/storage/move-marker.ts';
import { pendingMysqlMigrations, readMysqlMarker } from '../../app/storage/mysql/migrate.ts';
import { readReplicationRow } from '../../app/storage/mysql/replication/position.ts';
import { AURORA_ENGINE } from '../../lib/model/aurora-engine.ts';
import { auroraClusterName, journalArn } from '../../lib/model/names.ts';
import { hasStore, primaryRegion, servingRegions, servingStore } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { REBUILD_ADVICE, readDatabase } from '../aws/detached-aurora.ts';
import { callRds, type GlobalDatabase, readInstance } from '../aws/rds.ts';
import { summarizeJournal } from '../cassandra/ring/restore/journals.ts';
import { openAurora, reachWriter } from '../mysql/aurora/access.ts';
import { logInToWriter, NotInitialized } from '../mysql/aurora/setup.ts';
import { temporaryPrefix } from '../mysql/restore/temporary-cluster.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { AURORA_CLUSTER, isSyncStack } from '../topology/stores.ts';
import { checkPatchLevels } from './aurora-patches.ts';
import { type Check, checkEach, type Finding, fault, ok, type Result } from './finding.ts';

/** The states in which an instance accepts connections. */
const SERVING_STATES = ['available', 'backing-up', 'storage-optimization'];

const offeringSubject = (stack: AssembledStack) =>
  `${isSyncStack(stack) ? 'Sync database' : 'MySQL'} version and class ${stack.region}`;

/** The part of `auroraCheck` and `syncCheck` that needs no database. */
export const auroraOfferingsCheck: Check = {
  name: 'MySQL',
  run: ({ stacks }) =>
    checkEach(
      stacks.filter(({ layer }) => layer === 'mysql' || layer === 'syncdb'),
      {
        subject: offeringSubject,
        find: async (stack) => ({ subject: offeringSubject(stack), ...(await checkOffering(stack)) }),
      },
    ),
};

export const auroraCheck: Check = {
  name: 'MySQL',
  async run({ environment, stacks }) {
    if (!hasStore(environment, 'mysql')) return [];
    const database = await readDatabase(environment, primaryRegion(environment).name);
    const findings: Finding[] = [];
    const add = async (subject: string, result: Promise<Result>) => {
      findings.push({ subject, ...(await result.catch(resultOfError)) });
    };
    for (const stack of stacks.filter(({ layer }) => layer === 'mysql')) {
      await add(offeringSubject(stack), checkOffering(stack));
      if (database !== undefined)
        await add(`MySQL cluster ${stack.region}`, checkCluster(environment, stack, database));
    }
    if (database !== undefined && database.regions.length > 1)
      await add('MySQL patch levels', checkPatchLevels(environment, database.regions));
    if (database !== undefined) await add('MySQL database', checkDatabase(environment));
    return findings;
  },
};

function resultOfError(error: unknown): Result {
  if (error instanceof DatabaseIncomplete) return fault(error.problem, 'see "Restore" in docs/operations/aurora.md');
  return { verdict: 'cannot-tell', detail: explain(error) };
}

function instanceProperty(stack: AssembledStack, name: string): readonly string[] {
  return resourcesOf([stack], 'AWS::RDS::DBInstance').map(({ resource }) => String(resource.Properties?.[name]));
}

async function checkOffering(stack: AssembledStack): Promise<Result> {
  const [instanceType] = instanceProperty(stack, 'DBInstanceClass');
  const engineVersion = String(resourcesOf([stack], AURORA_CLUSTER)[0]?.resource.Properties?.['EngineVersion']);
  const request = { Engine: AURORA_ENGINE, EngineVersion: engineVersion, DBInstanceClass: instanceType };
  const { OrderableDBInstanceOptions: options = [] } = await callRds(stack.region, 'list instance classes', (rds) =>
    rds.describeOrderableDBInstanceOptions(request, timeoutOptions()),
  );
  const offered = options
    .filter((option) => isSyncStack(stack) || option.SupportsGlobalDatabases)
    .flatMap((option) => option.AvailabilityZones ?? []);
  const missing = instanceProperty(stack, 'AvailabilityZone').filter(
    (zone) => !offered.some(({ Name }) => Name === zone),
  );
  const what = `${engineVersion} on ${instanceType}`;
  if (missing.length === 0) return ok(what);
  if (isSyncStack(stack))
    return fault(`${what} is not offered in ${missing.join(', ')}`, 'change sync.mysql in regions/');
  return fault(`${what} is not offered for global databases in ${missing.join(', ')}`, 'change mysql in regions/');
}

/** Describes the stack's first Aurora instance that accepts no connections. */
export async function findInstanceProblem(stack: AssembledStack): Promise<string | undefined> {
  for (const name of instanceProperty(stack, 'DBInstanceIdentifier')) {
    const status = (await readInstance(stack.region, name))?.DBInstanceStatus ?? 'missing';
    if (!SERVING_STATES.includes(status)) return `${name} is ${status}`;
  }
  return undefined;
}

async function checkCluster(
  environment: Environment,
  stack: AssembledStack,
  database: GlobalDatabase,
): Promise<Result> {
  const { region } = stack;
  const { DBClusters: clusters = [] } = await callRds(region, 'list clusters', (rds) =>
    rds.describeDBClusters({}, timeoutOptions()),
  );
  const names = clusters.flatMap(({ DBClusterIdentifier: name }) => name ?? []);
  if (!names.includes(auroraClusterName(environment, region)))
    return { verdict: 'cannot-tell', detail: 'not deployed yet' };
  if (!database.regions.includes(region))
    return fault(
      `it ${database.writerRegion === region ? 'has the writer, but ' : ''}is not part of the global database`,
      REBUILD_ADVICE,
    );
  if (database.writerRegion !== undefined && !database.regions.includes(database.writerRegion))
    return fault(`it does not replicate from the detached writer in ${database.writerRegion}`, REBUILD_ADVICE);
  const problem = await findInstanceProblem(stack);
  if (problem !== undefined) return fault(problem, 'see "MySQL instance is down" in docs/runbook.md');
  const leftover = clusters.find(
    ({ DBClusterIdentifier: name, Status }) => name?.startsWith(temporaryPrefix(environment)) && Status !== 'deleting',
  );
  if (leftover !== undefined)
    return fault(
      `${leftover.DBClusterIdentifier} belongs to an unfinished restore`,
      'see "Restore" in docs/operations/aurora.md',
    );
  return ok(database.writerRegion === region ? 'has the writer' : 'is a replica');
}

async function checkDatabase(environment: Environment): Promise<Result> {
  const { name } = environment;
  const init = `npx picl-idp cluster init ${name} --store mysql`;
  await using cleanup = new AsyncDisposableStack();
  const writer = await reachWriter(await openAurora(environment, cleanup));
  const connection = await logInToWriter(writer, cleanup).catch((error: unknown) =>
    error instanceof NotInitialized ? undefined : Promise.reject(error),
  );
  if (connection === undefined) return fault('it is not initialized', init);
  const { database } = connection;
  const marker = await readMysqlMarker(database);
  const isInUse = servingStore(environment) === 'mysql';
  if (marker !== undefined)
    return isInUse ? fault(describeMarker(marker), 'see docs/operations/aurora.md') : ok(describeMarker(marker));
  const pending = await pendingMysqlMigrations(database);
  if (pending.length > 0) return fault(`the schema lacks ${pending.join(', ')}`, init);
  const { region } = await readReplicationRow(database);
  if (region !== null && region !== writer.region)
    return fault(
      `RDS has moved the writer to ${writer.region}, but writes have not been opened there`,
      `npx picl-idp region promote ${writer.region} --environment ${name}`,
    );
  const journals = servingRegions(environment).map((serving) => journalArn(environment, serving));
  if (isInUse && (await summarizeJournal(journals, { from: Date.now(), now: Date.now() })) === undefined)
    return fault(
      'no dbwriter has written the journal for an hour',
      'see "The journal" in docs/operations/ring-restore.md',
    );
  return ok(`the schema is current, and the writer is in ${writer.region}`);
}
