/**
 * Creates the stacks of a clustered (`twoRegions`) environment. Serving regions run the services. The optional witness
 * region runs only one Cassandra node, which breaks quorum ties.
 */

import { ReferenceStrength, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import {
  hasGenerators,
  isPrimary,
  primaryRegion,
  servingRegions,
  syncNodeOf,
  twoRegionsOf,
  witnessRegion,
} from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { type ImageSources, serviceImage } from '../model/image/start-image.ts';
import { DataStack } from './data-stack.ts';
import { EdgeStack } from './edge-stack.ts';
import { GeneratorsStack } from './generators-stack.ts';
import { ImagesStack } from './images-stack.ts';
import { LifetimeStack } from './lifetime-stack.ts';
import { LogsStack } from './logs-stack.ts';
import { MonitoringStack } from './monitoring-stack.ts';
import { MysqlStack } from './mysql-stack.ts';
import { NetworkStack } from './network-stack.ts';
import { PeeringStack } from './peering-stack.ts';
import { createRegionAlarmsStacks } from './region-alarms-stack.ts';
import type { RegionStack } from './region-stack.ts';
import { SecretsStack } from './secrets-stack.ts';
import { ServicesStack } from './services-stack.ts';
import { SyncdbStack, SyncStack } from './sync-stacks.ts';

export interface TwoRegionsOptions {
  readonly environment: Environment;
  readonly images: ImageSources;
}

/** Creates all stacks of a clustered environment with one or two serving regions. */
export function createTwoRegions(scope: Construct, options: TwoRegionsOptions): void {
  const { environment } = options;
  const secrets = new SecretsStack(scope, { environment, region: primaryRegion(environment) });
  const networks = new Map(
    environment.regions.map((region) => [region, new NetworkStack(scope, { environment, region })]),
  );
  const peerings = createPeerings(scope, environment, networks);
  const commonOptions = { ...options, secrets, networks };
  const serving: ServingStacks[] = [];
  for (const region of servingRegions(environment)) {
    serving.push(createServingStacks(scope, { ...commonOptions, region, primary: serving[0] }));
  }
  const witness = witnessRegion(environment);
  const regionalStacks = [
    ...serving.flatMap(({ stacks }) => stacks),
    ...(witness === undefined ? [] : createWitnessStacks(scope, { ...commonOptions, region: witness })),
  ];
  const alarmsStacks = createRegionAlarmsStacks(scope, environment);
  scheduleNightlyDeletion(scope, environment, {
    secrets,
    bases: [...networks.values(), ...alarmsStacks],
    stacks: [secrets, ...networks.values(), ...peerings, ...regionalStacks, ...alarmsStacks],
  });
}

interface RegionOptions extends TwoRegionsOptions {
  readonly region: Region;
  readonly secrets: SecretsStack;
  readonly networks: ReadonlyMap<Region, NetworkStack>;
}

interface ServingStacks {
  readonly logsStack: LogsStack;
  readonly mysqlStack: MysqlStack | undefined;
  /** The region's stacks, except for network and peering. */
  readonly stacks: readonly RegionStack[];
}

/** Creates a serving region's stacks. @param options.primary undefined for the primary region. */
function createServingStacks(
  scope: Construct,
  options: RegionOptions & { readonly primary: ServingStacks | undefined },
): ServingStacks {
  const { environment, region, images, secrets, networks, primary } = options;
  const commonProps = {
    environment,
    region,
    networkStack: networkOf(networks, region),
    image: serviceImage(images, options),
  };
  const imagesStacks = createImages(scope, options);
  const logsStack = new LogsStack(scope, { ...commonProps, primaryLogs: primary?.logsStack });
  const idpKeys = isPrimary(environment, region) ? {} : { idpKeys: secrets.idpKeys };
  const dataStack = new DataStack(scope, { ...commonProps, logsStack, images, ...idpKeys });
  const mysqlStack = createMysql(scope, options);
  // The first cluster that joins the global database becomes its writer.
  if (primary?.mysqlStack !== undefined) mysqlStack?.addStackDependency(primary.mysqlStack);
  const stores = { dataStack, aurora: mysqlStack?.aurora };
  const generatorAddresses = generatorAddressesSeenBy(region, environment, networks);
  const servicesStack = new ServicesStack(scope, { ...commonProps, ...stores, logsStack, generatorAddresses });
  // Dbwriters need the journal, which they refer to by name.
  servicesStack.addStackDependency(dataStack);
  const syncStacks = createSync(scope, options, logsStack);
  const [, syncStack] = syncStacks;
  if (syncStack !== undefined) addDependencies([secrets, ...imagesStacks], [syncStack]);
  const edgeStack = new EdgeStack(scope, { environment, region, servicesStack, generatorAddresses });
  const generatorsStacks =
    isPrimary(environment, region) && hasGenerators(environment)
      ? [new GeneratorsStack(scope, { ...commonProps, logsStack })]
      : [];
  addDependencies([secrets, ...imagesStacks], [logsStack, dataStack, servicesStack, ...generatorsStacks]);
  const serving = { logsStack, servicesStack, edgeStack };
  const monitoringStack = new MonitoringStack(scope, { ...commonProps, ...stores, serving, syncStack });
  return {
    logsStack,
    mysqlStack,
    stacks: [
      ...imagesStacks,
      logsStack,
      dataStack,
      ...(mysqlStack ? [mysqlStack] : []),
      servicesStack,
      ...syncStacks,
      edgeStack,
      ...generatorsStacks,
      monitoringStack,
    ],
  };
}

function createMysql(
  scope: Construct,
  { environment, region, networks, secrets }: RegionOptions,
): MysqlStack | undefined {
  const { mysql } = twoRegionsOf(environment);
  if (mysql === undefined) return undefined;
  const { network } = networkOf(networks, region);
  // Importing the ARN keeps the nightly deletion from removing the secret while the cluster refers to it.
  const operatorSecretArn = secrets.secrets.arnOf('mysql-role/operator');
  return new MysqlStack(scope, { environment, region, network, operatorSecretArn, ...mysql });
}

/** Creates the stacks of the region's storage node, if it has one. */
function createSync(
  scope: Construct,
  options: RegionOptions,
  logsStack: LogsStack,
): readonly [] | readonly [SyncdbStack, SyncStack] {
  const { environment, region, networks, secrets, images } = options;
  const sync = syncNodeOf(environment, region);
  if (sync === undefined) return [];
  const commonProps = { environment, region, sync, networkStack: networkOf(networks, region) };
  const syncdbStack = new SyncdbStack(scope, { ...commonProps, secretsStack: secrets });
  const image = serviceImage(images, options);
  return [syncdbStack, new SyncStack(scope, { ...commonProps, logsStack, image, aurora: syncdbStack.aurora })];
}

/** Creates the witness region's stacks, except for network and peering. */
function createWitnessStacks(scope: Construct, options: RegionOptions): readonly RegionStack[] {
  const { environment, region, images, secrets, networks } = options;
  const commonProps = { environment, region, networkStack: networkOf(networks, region) };
  const imagesStacks = createImages(scope, options);
  const dataStack = new DataStack(scope, { ...commonProps, logsStack: undefined, images });
  addDependencies([secrets, ...imagesStacks], [dataStack]);
  const monitoringStack = new MonitoringStack(scope, { ...commonProps, dataStack, serving: undefined });
  return [...imagesStacks, dataStack, monitoringStack];
}

/** Creates the stack that builds AMIs, unless the environment uses prebuilt (`recorded`) AMIs. */
function createImages(
  scope: Construct,
  { environment, region, networks, images }: RegionOptions,
): readonly ImagesStack[] {
  if (environment.images === 'recorded') return [];
  return [
    new ImagesStack(scope, { environment, region, networkStack: networkOf(networks, region), images: images.built }),
  ];
}

/** Adds stack dependencies, so that images and secrets exist before instances launch. */
function addDependencies(dependencies: readonly RegionStack[], dependents: readonly RegionStack[]): void {
  for (const stack of dependents) for (const dependency of dependencies) stack.addStackDependency(dependency);
}

function networkOf(networks: ReadonlyMap<Region, NetworkStack>, region: Region): NetworkStack {
  const network = networks.get(region);
  if (network === undefined) throw new RangeError(`${region.name} has no network`);
  return network;
}

/**
 * Creates a peering stack for each region. A region requests peering with the regions listed after it, and adds routes
 * for the connections that earlier regions requested. Deploying the regions in order therefore creates all routes.
 */
function createPeerings(
  scope: Construct,
  environment: Environment,
  networks: ReadonlyMap<Region, NetworkStack>,
): readonly PeeringStack[] {
  if (networks.size === 1) return [];
  const sides = [...networks].map(([region, { network }]) => ({
    region,
    network,
    primary: isPrimary(environment, region),
  }));
  const peerings: PeeringStack[] = [];
  for (const [index, local] of sides.entries()) {
    const accepters = sides.slice(index + 1);
    peerings.push(
      new PeeringStack(scope, { environment, region: local.region, local, requesterStacks: [...peerings], accepters }),
    );
  }
  return peerings;
}

/** Returns the generators' source addresses: the public IPs of the primary region's NAT gateways. */
function generatorAddressesSeenBy(
  region: Region,
  environment: Environment,
  networks: ReadonlyMap<Region, NetworkStack>,
): readonly string[] {
  if (!hasGenerators(environment)) return [];
  const { network } = networkOf(networks, primaryRegion(environment));
  const addresses = network.natGateways.map(({ address }) => address);
  if (isPrimary(environment, region)) return addresses;
  return addresses.map((address) => Stack.consumeReference(address, ReferenceStrength.WEAK));
}

/**
 * Adds a `LifetimeStack` to each region, which deletes the region's stacks every night.
 * @param options.bases one stack per region, primary region first: the stack on which the region's other stacks depend.
 */
function scheduleNightlyDeletion(
  scope: Construct,
  environment: Environment,
  { secrets, bases, stacks }: { secrets: SecretsStack; bases: readonly RegionStack[]; stacks: readonly RegionStack[] },
): void {
  const { lifetime } = environment;
  if (lifetime === undefined || !('deletedAtHour' in lifetime)) return;
  const { deletedAtHour } = lifetime;
  const lifetimeStacks = bases.map((baseStack) => {
    const stack = new LifetimeStack(scope, { environment, region: { name: baseStack.region }, deletedAtHour });
    stack.outlive(baseStack);
    return stack;
  });
  lifetimeStacks[0]?.outlive(secrets);
  for (const stack of lifetimeStacks) stack.schedule([...stacks, ...lifetimeStacks]);
}
