/**
 * Connects the Cassandra commands to a local cluster. The JSON file of `--ring FILE` describes the cluster's nodes, its
 * secrets, and the supervisor process that starts the nodes.
 */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import type { ClusterHosts } from '../../../app/cassandra/admin/cluster-hosts.ts';
import type { ClusterPlan } from '../../../app/cassandra/admin/cluster-plan.ts';
import { cassandraLoginSchema, loginFromSecretVersions } from '../../../app/cassandra/admin/logins.ts';
import { runNodeCommand } from '../../../app/cassandra/node/commands/table.ts';
import { admissionResult } from '../../../app/cassandra/node/configuration/admit.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { readJsonSecret, readPreviousJsonSecret } from '../../../app/platform/settings/secrets.ts';
import { decodeText, parseUserJson } from '../../../app/platform/settings/user-json.ts';
import type { Backups, ClusterTarget } from './target.ts';

const node = z.object({
  name: z.string().min(1),
  dataCentre: z.string().min(1),
  rack: z.string().min(1),
  address: z.ipv4(),
  cqlPort: z.int().min(1).max(65_535),
  /** The node's Jolokia URL. */
  managementUrl: z.url(),
  seed: z.boolean(),
});
const region = z.object({
  name: z.string().min(1),
  holds: z.enum(['everything', 'claims']),
  replicationFactor: z.int().min(1),
  nodes: z.array(node).min(1),
  /** The region's DBWRITER_JOURNAL setting. */
  journal: z.string().optional(),
});
const ringFile = z.object({
  clusterName: z.string().min(1),
  /** The Unix socket of the process that starts the nodes. */
  supervisor: z.string().startsWith('/'),
  /** Holds secrets under their Secrets Manager names, for example `ring-role/dbwriter.json`. */
  secretsFolder: z.string().startsWith('/'),
  /** Contains `NODE/data` and `NODE/conf` for each node. */
  nodesFolder: z.string().startsWith('/').optional(),
  /** Contains a copy of a node's `data` directory at `NODE/TIME` for each backup, with TIME in ms. */
  backupsFolder: z.string().startsWith('/').optional(),
  /** The host in the public URL of the accounts API. */
  accountsHost: z.string().default('localhost'),
  regions: z.array(region).min(1),
  /** An optional tie-breaker region, which can be added and removed. */
  witness: region.optional(),
});
type RingFile = z.infer<typeof ringFile>;

/** Allows for a stopping node to flush its memtables. */
const SUPERVISOR_TIMEOUT_MS = 90_000;

/** @throws ClusterRefused listing each invalid field. */
export function ringFileTarget(
  file: string,
  { contact, lostRegion }: { readonly contact: Endpoint | undefined; readonly lostRegion?: string },
): ClusterTarget {
  const description = readRingFile(file);
  const plan = toClusterPlan(description);
  const contactNode = plan.nodes.find(({ dataCentre }) => dataCentre !== lostRegion);
  if (contactNode === undefined) throw new ClusterRefused(`ring file ${file} has no region but ${lostRegion}`);
  const contactOf = ({ address: host, cqlPort: port }: (typeof plan.nodes)[number]) => ({ host, port });
  return {
    cliArguments: `--ring ${file}`,
    plan,
    contact: { ...(contact ?? contactOf(contactNode)), certificateName: undefined },
    otherContacts: plan.nodes
      .filter((candidate) => contact === undefined && candidate !== contactNode && candidate.dataCentre !== lostRegion)
      .map((candidate) => ({ ...contactOf(candidate), certificateName: undefined })),
    login: async (role) => {
      const reference = `file:${join(description.secretsFolder, 'ring-role', `${role}.json`)}`;
      return loginFromSecretVersions(
        await readJsonSecret(reference, cassandraLoginSchema),
        await readPreviousJsonSecret(reference, cassandraLoginSchema),
      );
    },
    openHosts: () => supervisedHosts(description),
    readBackups: async () => listLocalBackups(description),
    journals: new Map(
      description.regions.flatMap(({ name, journal }) => (journal === undefined ? [] : [[name, journal]])),
    ),
    accountsHost: description.accountsHost,
  };
}

/** @throws ClusterRefused listing each invalid field. */
export function readRingFile(file: string): RingFile {
  const path = resolve(file);
  let value: unknown;
  try {
    value = parseUserJson(decodeText(readFileSync(path)));
  } catch (cause) {
    throw new ClusterRefused(`ring file ${path} cannot be read, or is not JSON`, { cause });
  }
  const parsed = ringFile.safeParse(value);
  if (parsed.success) return parsed.data;
  const errors = parsed.error.issues.map(
    ({ path: fieldPath, message }) => `${fieldPath.join('.') || '(root)'}: ${message}`,
  );
  throw new ClusterRefused(`ring file ${path} is invalid: ${errors.join('; ')}`);
}

function listLocalBackups({ backupsFolder: folder }: RingFile): Backups {
  if (folder === undefined || !existsSync(folder)) return new Map();
  const backupsOf = (name: string) => readdirSync(join(folder, name)).map((id) => ({ id, at: Number(id) }));
  return new Map(readdirSync(folder).map((name) => [name, backupsOf(name)]));
}

function toClusterPlan({ clusterName, regions }: RingFile): ClusterPlan {
  return {
    name: clusterName,
    dataCentres: regions.map(({ name, holds, replicationFactor }) => ({ name, holds, replicationFactor })),
    nodes: regions.flatMap(({ nodes }) => nodes),
  };
}

function supervisedHosts({ supervisor, regions, nodesFolder }: RingFile): ClusterHosts {
  const nodes = regions.flatMap((region) => region.nodes);
  const postNodeAction = (name: string, action: string) =>
    callSupervisor(supervisor, 'POST', `/nodes/${name}/${action}`);
  return {
    startInstance: async ({ name }) => {
      await postNodeAction(name, 'start');
    },
    // A local node never has outdated settings, because each start renders them from this source tree.
    describeInstance: async ({ name }) => {
      const { nodes: processes } = supervisorStatus.parse(
        JSON.parse(await callSupervisor(supervisor, 'GET', '/status')),
      );
      const pid = processes.find((candidate) => candidate.name === name)?.pid;
      if (pid === undefined) throw new Error('its process is not running');
      return { id: `process ${pid}`, isCurrent: true };
    },
    replaceInstance: async ({ name }) => {
      await postNodeAction(name, 'stop');
      await postNodeAction(name, 'start');
    },
    newVolume: async ({ name }, backup) => {
      await postNodeAction(name, backup === undefined ? 'erase' : `restore/${backup}`);
    },
    retire: async ({ name }) => {
      await postNodeAction(name, 'stop');
    },
    admit: async ({ name }, mode) => {
      const text = await postNodeAction(name, mode === undefined ? 'admit' : `admit/${mode}`);
      return admissionResult.parse(JSON.parse(text)).state;
    },
    runCommand: async ({ name }, command, ...[parameters]) => {
      const node = nodes.find((candidate) => candidate.name === name);
      if (node === undefined) throw new RangeError(`the file has no node ${name}`);
      const folder = nodesFolder === undefined ? undefined : join(nodesFolder, name);
      const folders =
        folder === undefined ? {} : { folders: { data: join(folder, 'data'), configuration: join(folder, 'conf') } };
      return runNodeCommand(command, parameters, { name, url: node.managementUrl, ...folders });
    },
    close: async () => undefined,
  };
}

const supervisorStatus = z.object({ nodes: z.array(z.object({ name: z.string(), pid: z.int().optional() })) });

/** @returns the response body. @throws Error with the supervisor's message. */
function callSupervisor(socketPath: string, method: 'GET' | 'POST', path: string): Promise<string> {
  return new Promise((resolveBody, reject) => {
    const outgoing = request({ socketPath, method, path, signal: AbortSignal.timeout(SUPERVISOR_TIMEOUT_MS) });
    outgoing.once('error', (cause) =>
      reject(new Error(`the supervisor at ${socketPath} is not responding`, { cause })),
    );
    outgoing.once('response', async (response) => {
      const text = (await response.setEncoding('utf8').toArray()).join('');
      if (response.statusCode === 200) resolveBody(text);
      else reject(new Error(`the supervisor refused ${path}: ${text}`));
    });
    outgoing.end();
  });
}
