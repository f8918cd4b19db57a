/**
 * The load test target for a deployed environment, on AWS or in the rehearsal (the local emulation of AWS). The load
 * generators and the account seeding run on the environment's instances.
 */

import { addNode } from '../../../app/cli/assignments/nodes.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { requireAccount } from '../../../cli/aws/account.ts';
import { reachDbwriters } from '../../../cli/remote/dbwriters.ts';
import { findDeletionConflict } from '../../../lib/model/deletion-passes.ts';
import { accountsUrl, internalName, secretReference, tokensUrl } from '../../../lib/model/names.ts';
import { INBOX_PORT } from '../../../lib/model/ports.ts';
import { instanceTypeFacts } from '../../../regions/aws-facts.ts';
import {
  isSignUpOpen,
  primaryRegion,
  servingRegions,
  syncNodesOf,
  twoRegionsOf,
  witnessRegion,
} from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { eventually } from '../../waiting.ts';
import type { FaultName } from '../faults.ts';
import { formatDuration } from '../options.ts';
import { mysqlClassOf, readAuroraState } from './aurora.ts';
import { type GroupInstance, readGroups, refreshGroup, startGenerators } from './auto-scaling.ts';
import { cpuFromCloudWatch } from './cpu.ts';
import { POLL_INTERVAL_MS, RELEASE_DIR, runScript, ssmProgram } from './ssm-program.ts';
import {
  type MeasureCpu,
  type RunContext,
  type RunningTarget,
  type RunRequirements,
  seed,
  type Target,
} from './target.ts';

/** The services whose instances the `deploy` fault replaces. */
const DEPLOYED_SERVICES = ['webhead', 'keysigner', 'dbwriter', 'tokenserver'];
/** At a rehearsal's scale, logins would be 25 s apart: too rare for a median, or to show how long a fault stops them. */
const REHEARSAL_MIN_RATES = { login: 0.2, 'sign-up': 0.2 };
/** A placeholder storage node. Token servers return its URL to clients but never connect to it. */
const STORAGE_NODE = 'https://storage.loadtest.invalid';
/** Extra time for generators to prepare, finish their requests and check the new accounts. */
const MARGIN_SECONDS = 600;
/** The seeding timeout per account. It is generous, because Cassandra needs only a few ms. */
const SEED_TIMEOUT_SECONDS_PER_ACCOUNT = 0.05;
const SEED_SECONDS_PER_ACCOUNT_EXPECTED = 0.002;
const BOOT_TIMEOUT_MS = 300_000;

/** `cut` partitions the regions, `lose` takes down the zone or region named in `place`, and `heal` reverts both. */
type NetworkFault = { readonly command: 'cut' | 'heal' } | { readonly command: 'lose'; readonly place: string };

/** The capabilities and overrides that are specific to a rehearsal. */
interface Rehearsal {
  breakNetwork(fault: NetworkFault): Promise<unknown>;
  readonly measureCpu: MeasureCpu;
}

/** @throws Error for an environment that keeps data, has no generators, or has closed sign-up */
export function environmentTarget(environment: Environment, rehearsal?: Rehearsal): Target {
  const { name, keepsData, kind, shape } = environment;
  if (keepsData) throw new Error(`--target: ${name} keeps data, and a load test fills its target with test accounts`);
  if (kind === 'box' || shape.twoRegions.generators === undefined)
    throw new Error(
      `--target: ${name} has no generators; load it from this host with --target ${accountsUrl(environment)}`,
    );
  if (!isSignUpOpen(environment))
    throw new Error(`--target: a load test signs up users, so set signUp: 'open' in ${name}, and deploy it`);
  const regionCount = servingRegions(environment).length;
  const isRehearsal = rehearsal !== undefined;
  return {
    name: isRehearsal ? `rehearsal of ${name}` : name,
    topology: {
      regions: regionCount,
      hasWitness: witnessRegion(environment) !== undefined,
      mysqlClass: mysqlClassOf(environment),
    },
    isLocal: isRehearsal,
    minRates: isRehearsal ? REHEARSAL_MIN_RATES : {},
    environment,
    hopVia: isRehearsal ? 'HAProxy' : 'ALB',
    accountsMax: isRehearsal ? 10_000 : Infinity,
    // In the rehearsal, every instance shares this host's cores.
    defaultScale: async () => (isRehearsal ? 0.002 : 1),
    whyCannotInject: (fault) => {
      if (fault === 'deploy') return undefined;
      if (!isRehearsal) return 'only the rehearsal can break its network';
      return regionCount < 2 && (fault === 'cut' || fault === 'lose-region') ? 'it has one region' : undefined;
    },
    open: async (requirements, context) => {
      const setupSeconds = MARGIN_SECONDS + requirements.accounts * SEED_SECONDS_PER_ACCOUNT_EXPECTED;
      if (!isRehearsal) checkDeletionWindow(environment, Date.now(), setupSeconds + requirements.seconds);
      return openEnvironment(environment, requirements, context, rehearsal);
    },
  };
}

/** @throws Error if the nightly deletion is under way, or starts within `seconds` */
export function checkDeletionWindow(environment: Environment, now: number, seconds: number): void {
  const conflict = findDeletionConflict(environment, now, 1000 * seconds);
  if (conflict === undefined) return;
  throw new Error(
    `${conflict}, and this run needs about ${formatDuration(seconds)} with its setup. ` +
      `Start later, shorten it with --for, or deploy lifetime: { kept: 'REASON' } in regions/${environment.name}.ts`,
  );
}

async function openEnvironment(
  environment: Environment,
  requirements: RunRequirements,
  context: RunContext,
  rehearsal?: Rehearsal,
): Promise<RunningTarget> {
  const primary = primaryRegion(environment);
  await requireAccount({ account: environment.account, region: primary.name });
  const readPrimaryGroups = async () => (await readGroups(environment)).filter(({ region }) => region === primary.name);
  const instances = (await readGroups(environment)).flatMap((group) => group.instances);
  // Prefer an instance in the region's first zone, because `lose-zone` never takes down that zone.
  const pickInstance = (role: string, region = primary) => {
    const candidates = instances.filter((instance) => instance.role === role && instance.region === region.name);
    const chosen = candidates.find(({ zone }) => zone === region.zones[0]?.name) ?? candidates[0];
    if (chosen === undefined)
      throw new Error(`${environment.name} has no ${role} in service in ${region.name}: deploy it first`);
    return chosen;
  };
  // `loadtest-store` seeds accounts and measures replication lag. It needs access to the database, so it runs on a
  // service's instance, with that service's user and settings.
  const storeProgram = (role: string, region: typeof primary, secondsMax: number) => {
    const properties = [`User=picl-idp-${role}`, `EnvironmentFile=/etc/picl-idp/${role}.env`];
    return ssmProgram(pickInstance(role, region), { program: 'loadtest-store', properties, secondsMax }, context);
  };
  const secret = secretReference(environment, 'loadtest-key/private');
  const aurora = await readAuroraState(environment);
  const writerRegion = aurora?.writerRegion ?? primary;
  // Next to a real node, the placeholder would be assigned users who then cannot sync.
  const storageHosts = syncNodesOf(environment).map(({ nodeUrl }) => new URL(nodeUrl).hostname);
  if (storageHosts.length === 0) await addStorageNode(environment, writerRegion.name);
  const seedSecondsMax = Math.ceil(MARGIN_SECONDS + requirements.accounts * SEED_TIMEOUT_SECONDS_PER_ACCOUNT);
  await seed(
    storeProgram('dbwriter', writerRegion, seedSecondsMax),
    ['--secret', secret],
    requirements.accounts,
    context,
  );

  const secondsMax = requirements.seconds + MARGIN_SECONDS;
  const { instanceType = '', machinesMax = 1 } = twoRegionsOf(environment).generators ?? {};
  const { vcpus } = instanceTypeFacts(instanceType);
  const count = Math.min(machinesMax, Math.ceil(requirements.processes / vcpus));
  const generators = await startGenerators(environment, { count, secondsMax }, context);
  const waitForBootScript = `systemctl is-system-running --wait; ls ${RELEASE_DIR}/loadtest.js`;
  await Promise.all(
    generators.map((instance) =>
      eventually(() => runScript(instance, waitForBootScript), {
        timeoutMs: BOOT_TIMEOUT_MS,
        intervalMs: POLL_INTERVAL_MS,
        signal: context.signal,
      }),
    ),
  );
  const generatorUnit = {
    program: 'loadtest',
    // The AWS SDK fails for a user without a home folder.
    properties: ['DynamicUser=yes', 'Environment=HOME=/tmp', `Environment=AWS_REGION=${primary.name}`],
    secondsMax,
  };
  const regions = servingRegions(environment);

  return {
    plan: {
      accountsUrl: accountsUrl(environment),
      tokensUrl: tokensUrl(environment),
      mailUrl: `http://${internalName(environment, 'mail')}:${INBOX_PORT}`,
      storageHosts: requirements.needsStorage ? storageHosts : [],
      seeded: { secret, accounts: requirements.accounts },
      issuerKey: secret,
    },
    startupSeconds: requirements.needsStorage ? 40 : 20,
    generators: Array.from({ length: Math.min(requirements.processes, count * vcpus) }, (_, index) => {
      const instance = generators[index % count] as GroupInstance;
      return { name: `${instance.instanceId} (${instanceType})`, run: ssmProgram(instance, generatorUnit, context) };
    }),
    probes: (regions.length < 2 ? [] : regions).map((region) => (args, onLine) => {
      const otherRegions = regions.filter((other) => other !== region).map(({ name }) => name);
      return storeProgram(
        aurora ? 'tokenserver' : 'dbwriter',
        region,
        secondsMax,
      )(['probe', '--region', region.name, '--others', otherRegions.join(), ...args], onLine);
    }),
    instances: [...Map.groupBy([...instances, ...generators], ({ role, type }) => `${role} ${type}`).values()].flatMap(
      (matching) => matching.slice(0, 1).map(({ role, type }) => ({ role, type, count: matching.length })),
    ),
    measureCpu: rehearsal?.measureCpu ?? cpuFromCloudWatch(readPrimaryGroups, aurora?.instances),
    inject: async (fault, signal, onProgress) => {
      if (fault !== 'deploy') {
        context.defer(async () => rehearsal?.breakNetwork({ command: 'heal' }));
        await rehearsal?.breakNetwork(networkFault(fault, environment, [...instances, ...generators]));
        return;
      }
      const groups = (await readPrimaryGroups()).filter(({ role }) => DEPLOYED_SERVICES.includes(role));
      const percents = groups.map(() => 0);
      const refreshes = groups.map((group, index) =>
        refreshGroup(group, signal, context, (percentComplete) => {
          percents[index] = percentComplete;
          onProgress(Math.min(...percents));
        }),
      );
      await Promise.all(refreshes);
    },
  };
}

/**
 * Chooses the zone or region to take down, sparing the infrastructure that the test needs. The first zone has the NAT
 * gateway and the mail sink, and the primary region has the load generators.
 */
function networkFault(
  fault: Exclude<FaultName, 'deploy'>,
  environment: Environment,
  instances: readonly GroupInstance[],
): NetworkFault {
  if (fault === 'cut' || fault === 'heal') return { command: fault };
  const instancesIn = ({ name }: { name: string }) => instances.filter(({ zone }) => zone === name);
  const [fullestZone] = primaryRegion(environment)
    .zones.slice(1)
    .filter((zone) => !instancesIn(zone).some(({ role }) => role === 'generator'))
    .sort((left, right) => instancesIn(right).length - instancesIn(left).length);
  const zoneOrRegion = fault === 'lose-zone' ? fullestZone : servingRegions(environment)[1];
  if (zoneOrRegion === undefined) throw new Error('every zone but the first has a generator: use a smaller --scale');
  return { command: 'lose', place: zoneOrRegion.name };
}

/** Registers the placeholder storage node, because token servers issue no tokens without a node. Idempotent. */
async function addStorageNode(environment: Environment, region: string): Promise<void> {
  const { target, close } = await reachDbwriters(environment, [region]);
  // `addNode` reads the signing secret from the AWS SDK's default region.
  process.env['AWS_REGION'] = region;
  const options = { ...target, service: SYNC_SERVICE, capacity: 999_999_999, json: false };
  await addNode(STORAGE_NODE, options, { log: () => undefined, error: () => undefined }).finally(close);
}
