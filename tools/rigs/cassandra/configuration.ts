/**
 * Writes the configuration of a node in the local Cassandra test cluster. It uses the production code, with small
 * memory settings so that nodes start quickly.
 */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type CassandraNodeDescription,
  HINT_WINDOW_MS,
  SMALL_SIZING,
} from '../../../app/cassandra/node/configuration/description.ts';
import { writeConfiguration } from '../../../app/cassandra/node/configuration/files.ts';
import { isolateIfRestored } from '../../../app/cassandra/node/configuration/isolation.ts';
import { readJoinMode } from '../../../app/cassandra/node/configuration/joining.ts';
import { nodeSecretSchema } from '../../../app/cassandra/node/configuration/node-secret.ts';
import { JAVA_ARGUMENTS_FILE, renderNode } from '../../../app/cassandra/node/configuration/render.ts';
import { type VolumeConfig, validateVolume } from '../../../app/cassandra/node/configuration/volume.ts';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import { secretFile } from '../../../cli/keys/file-store.ts';
import { allRegions, initialToken, seedsOf, type TestClusterDescription, type TestNode } from './plan.ts';

const JMX_PORT = 7199;

export interface ConfigureOptions {
  readonly description: TestClusterDescription;
  /** The directory for the node's configuration and data. */
  readonly folder: string;
  readonly jarsFolder: string;
}

/** Returns the volume settings that the `cassandra-node` program would receive on AWS. */
export function volumeSettings(
  { name, dataCentre, rack }: TestNode,
  { description, folder }: Pick<ConfigureOptions, 'description' | 'folder'>,
): VolumeConfig {
  return {
    RING_NODE_NAME: name,
    RING_NODE_CLUSTER: description.clusterName,
    RING_NODE_DATA_CENTRE: dataCentre,
    RING_NODE_RACK: rack,
    RING_NODE_DATA_FOLDER: join(folder, 'data'),
    RING_NODE_VOLUME: 'folder',
  };
}

/**
 * Writes a node's configuration files.
 * @returns the path of the node's Java argument file.
 * @throws StartRefused if the volume is empty and has no join mode (the record of how the node may join the cluster). A
 * node on AWS refuses to start in the same case.
 */
export async function configureNode(
  node: TestNode,
  { description, folder, jarsFolder }: ConfigureOptions,
): Promise<string> {
  const { clusterName, secretsFolder } = description;
  const seeds = seedsOf(description).map((seed) => seed.address);
  const { name, address, dataCentre, rack } = node;
  const configurationFolder = join(folder, 'conf');
  const volume = volumeSettings(node, { description, folder });
  const joinMode = await readJoinMode(volume.RING_NODE_DATA_FOLDER);
  await validateVolume(volume, { now: Date.now(), claimVolume: false, thoughAway: false });
  const nodeDescription: CassandraNodeDescription = {
    name,
    address,
    cluster: clusterName,
    dataCentre,
    rack,
    seeds,
    dataFolder: volume.RING_NODE_DATA_FOLDER,
    configurationFolder,
    libraryFolder: jarsFolder,
    ports: {
      cql: node.cqlPort,
      storage: node.storagePort,
      management: Number(new URL(node.managementUrl).port),
      jmx: JMX_PORT,
    },
    // On AWS, the management port accepts only local connections. Tests must reach it from outside the node's network
    // namespace.
    managementAddress: '0.0.0.0',
    tokens: { given: [initialToken(allRegions(description), name)] },
    sizing: { ...SMALL_SIZING, quickStart: !description.productionDelays },
    hintWindowMs: HINT_WINDOW_MS,
    ...(joinMode === undefined ? {} : { joins: joinMode }),
  };
  const secret = await readJsonSecret(`file:${secretFile(secretsFolder, `ring-node/${name}`)}`, nodeSecretSchema);
  await mkdir(configurationFolder, { recursive: true });
  const files = renderNode(nodeDescription, secret, { now: Date.now() });
  await writeConfiguration(configurationFolder, isolateIfRestored(files, joinMode));
  return join(configurationFolder, JAVA_ARGUMENTS_FILE);
}
