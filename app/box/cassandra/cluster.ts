/**
 * Runs the single-node Cassandra cluster of a box (the single-host deployment) on loopback, with a scaled-down
 * production configuration.
 */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import type { ClusterHosts } from '../../cassandra/admin/cluster-hosts.ts';
import type { ClusterPlan } from '../../cassandra/admin/cluster-plan.ts';
import { openCqlSession } from '../../cassandra/admin/cql-session.ts';
import { initializeCluster, type StepProgress } from '../../cassandra/admin/initialize-cluster.ts';
import { runNodeCommand } from '../../cassandra/node/commands/table.ts';
import { removeEmptySegments } from '../../cassandra/node/configuration/commit-log.ts';
import {
  type CassandraNodeDescription,
  HINT_WINDOW_MS,
  SMALL_SIZING,
} from '../../cassandra/node/configuration/description.ts';
import { writeConfiguration } from '../../cassandra/node/configuration/files.ts';
import { JAVA_ARGUMENTS_FILE, renderNode } from '../../cassandra/node/configuration/render.ts';
import { managementUrl } from '../../cassandra/node/management/client.ts';
import { systemClock } from '../../platform/concurrency/waiting.ts';
import type { Log } from '../../platform/log/log.ts';
import { type Child, startChild } from '../../platform/process/child.ts';
import { enableSecurity } from '../../storage/cassandra/security-gate.ts';
import { makePrivate } from '../data-folder/data-folder.ts';
import { STOP_TIMEOUT_MS, startDatabase, stopLeftoverDatabase } from '../processes/database-process.ts';
import { findJava } from './java.ts';
import { type BoxCassandraSecrets, openCassandraSecrets } from './secrets.ts';

/** Connection settings for the services. */
export interface CassandraConnection {
  /** Comma-separated addresses. */
  readonly contactPoints: string;
  readonly port: number;
  readonly dataCentre: string;
  /** Secret references for each role's Cassandra credentials. */
  readonly roleSecrets: Readonly<Record<'DBWRITER' | 'WEBHEAD' | 'TOKENSERVER', string>>;
}

export interface BoxCassandraPorts {
  readonly cassandraCql: number;
  readonly cassandraInternode: number;
  readonly cassandraManagement: number;
  readonly cassandraJmx: number;
}

interface BoxCassandra {
  readonly connection: CassandraConnection;
  readonly child: Child;
  /** Waits for Cassandra, then creates missing roles, keyspaces and tables. @throws Error that explains the fix */
  bringUp(): Promise<void>;
}

interface StartCassandraOptions {
  /** The folder for Cassandra's data, configuration and logs. */
  readonly folder: string;
  readonly secretsFolder: string;
  readonly jarsFolder: string;
  readonly ports: BoxCassandraPorts;
  readonly log: Log;
  /** Receives the JVM's output, which includes errors that do not reach Cassandra's log. */
  readonly output: (stream: Readable) => void;
  /** Called if Cassandra exits before it first becomes ready. */
  readonly onFatalExit: () => void;
}

/**
 * The node's IP address. Connections from the node to itself have the source address 127.0.0.1, which would not match
 * any other address in 127.0.0.0/8.
 */
const ADDRESS = '127.0.0.1';
const NODE_NAME = 'ring-1';
const CLUSTER_NAME = 'picl-idp-box';
/** A box has a single region. */
const REGION = 'local';
const RACK = 'local';

/** Starts Cassandra, once no other process uses its folder. @throws DatabaseUnavailable, DataFolderRefused */
export async function startBoxCassandra(options: StartCassandraOptions): Promise<BoxCassandra> {
  const { folder, secretsFolder, ports, log, output, onFatalExit } = options;
  const description = describeNode(options);
  const { configurationFolder } = description;
  const argumentsFile = join(configurationFolder, JAVA_ARGUMENTS_FILE);
  await makePrivate(folder);
  await mkdir(configurationFolder, { recursive: true });
  await stopLeftoverDatabase(`@${argumentsFile}`);
  const secrets = await openCassandraSecrets(secretsFolder, ADDRESS);
  await writeConfiguration(configurationFolder, renderNode(description, secrets.node, { now: Date.now() }));
  const java = findJava().program;
  let hasBeenReady = false;
  const child = startChild({
    name: 'cassandra',
    start: () => {
      removeEmptySegments(description.dataFolder);
      return startDatabase([java, `@${argumentsFile}`], output);
    },
    log,
    isFatalExit: () => !hasBeenReady,
    onFatalExit,
    stopTimeoutMs: STOP_TIMEOUT_MS,
  });
  return {
    connection: {
      contactPoints: ADDRESS,
      port: ports.cassandraCql,
      dataCentre: REGION,
      roleSecrets: {
        DBWRITER: secrets.roles.dbwriter.reference,
        WEBHEAD: secrets.roles.webhead.reference,
        TOKENSERVER: secrets.roles.tokenserver.reference,
      },
    },
    child,
    bringUp: () =>
      bringUp({
        ports,
        secrets,
        onServing: () => {
          hasBeenReady = true;
        },
        onProgress: ({ step, state, detail }) => {
          if (state !== 'already') log.info({ step, outcome: state, reason: detail }, 'initializing Cassandra');
        },
      }),
  };
}

function describeNode({ folder, jarsFolder, ports }: StartCassandraOptions): CassandraNodeDescription {
  return {
    name: NODE_NAME,
    address: ADDRESS,
    cluster: CLUSTER_NAME,
    dataCentre: REGION,
    rack: RACK,
    seeds: [ADDRESS],
    dataFolder: join(folder, 'data'),
    configurationFolder: join(folder, 'configuration'),
    libraryFolder: jarsFolder,
    logFolder: join(folder, 'log'),
    ports: {
      cql: ports.cassandraCql,
      storage: ports.cassandraInternode,
      management: ports.cassandraManagement,
      jmx: ports.cassandraJmx,
    },
    managementAddress: ADDRESS,
    tokens: { given: ['0'] },
    sizing: SMALL_SIZING,
    hintWindowMs: HINT_WINDOW_MS,
  };
}

interface BringUpOptions {
  readonly ports: BoxCassandraPorts;
  readonly secrets: BoxCassandraSecrets;
  readonly onServing: () => void;
  readonly onProgress: (progress: StepProgress) => void;
}

async function bringUp({ ports, secrets: { roles }, onServing, onProgress }: BringUpOptions): Promise<void> {
  const node = { name: NODE_NAME, url: managementUrl(ports.cassandraManagement) };
  // Adapts the local node to the interface through which `initializeCluster` manages hosts. Most of its operations
  // do not apply to a box.
  const hosts: ClusterHosts = {
    startInstance: async () => undefined,
    describeInstance: async () => ({ id: NODE_NAME, isCurrent: true }),
    replaceInstance: async () => {
      throw new Error("a box's Cassandra node can only be restarted with the box");
    },
    newVolume: async () => {
      throw new Error("cannot replace the volume: a box's data has no other replica");
    },
    retire: async () => {
      throw new Error("cannot remove a box's only Cassandra node");
    },
    // On AWS, this permits a node to start with an empty volume. A box manages its data folder itself and has no other
    // nodes.
    admit: async () => 'admitted',
    runCommand: async (_node, command, ...[parameters]) => {
      const response = await runNodeCommand(command, parameters, node);
      if ('operationMode' in response && response.operationMode === 'NORMAL') onServing();
      return response;
    },
    close: async () => undefined,
  };
  const plan: ClusterPlan = {
    name: 'box',
    dataCentres: [{ name: REGION, holds: 'everything', replicationFactor: 1 }],
    nodes: [
      { name: NODE_NAME, dataCentre: REGION, rack: RACK, address: ADDRESS, cqlPort: ports.cassandraCql, seed: true },
    ],
  };
  const contact = { host: ADDRESS, port: ports.cassandraCql, certificateName: undefined };
  try {
    await initializeCluster({
      plan,
      hosts,
      contact,
      logins: {
        operator: roles.operator.login,
        dbwriter: roles.dbwriter.login,
        webhead: roles.webhead.login,
        tokenserver: roles.tokenserver.login,
      },
      atOnce: 1,
      ownerName: `box ${process.pid}`,
      open: openCqlSession,
      clock: systemClock,
      onProgress,
    });
    // A box runs one release at a time.
    const session = await openCqlSession(contact, roles.operator.login);
    await enableSecurity(session).finally(() => session.close());
  } finally {
    await hosts.close();
  }
}
