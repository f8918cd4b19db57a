/** The ring as tests, proofs and benches use it: where it is, how services reach it, and what can happen to it. */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RingAccess } from '../../../app/box/ring/ring.ts';
import type { JoinMode } from '../../../app/cassandra-node/configuration/joining.ts';
import type { RingRole } from '../../../app/operator/cluster/logins.ts';
import type { StoreSettings } from '../../../app/storage/settings.ts';
import { secretFile } from '../../../operator/keys/file-store.ts';
import type { RingDescription, RingNode, RingRegion } from './plan.ts';
import { type RingStatus, runFiles } from './run-files.ts';
import { waitUntilServing, waitUntilTogether } from './standing.ts';
import { supervisorClient } from './supervisor-client.ts';

export interface Ring {
  /** For `picl-idp cluster init --ring`. */
  readonly file: string;
  readonly description: RingDescription;
  /** Of the regions that serve, in their order. */
  readonly nodes: readonly RingNode[];
  readonly witness: RingNode;
  /** How a service of a region reaches the ring as one of its roles. */
  settings(region: string, role: RingRole): Extract<StoreSettings, { STORE: 'cassandra' }>;
  /** The same, in the form of a box's options. */
  access(region: string): RingAccess;
  status(): Promise<RingStatus>;
  /** No packet passes between two regions any more; each still reaches the others, and this process reaches all. */
  cut(one: string, other: string): Promise<void>;
  heal(one: string, other: string): Promise<void>;
  /** Ends a node with SIGKILL. */
  kill(node: RingNode): Promise<void>;
  /** Starts a node that has no rows, as one that joins so, and does not wait for it. */
  admit(node: RingNode, mode: JoinMode): Promise<void>;
  /** Ends a node, and removes all that it had, as when its volume is lost. */
  erase(node: RingNode): Promise<void>;
  /** Takes a backup of a running node. */
  backup(node: RingNode): Promise<void>;
  /** Makes a node stand still: its connections stay open and nothing answers. */
  freeze(node: RingNode): Promise<void>;
  thaw(node: RingNode): Promise<void>;
  /** Has a running node take up its newest secret. */
  correct(node: RingNode): Promise<void>;
  /** Ends a node as on a server. */
  stop(node: RingNode): Promise<void>;
  /** Starts a node, and does not wait for it. */
  raise(node: RingNode): Promise<void>;
  /** Starts a node, and waits until it serves. */
  start(node: RingNode): Promise<void>;
  /** Waits until each of these nodes sees each of them. @param nodes of the regions that serve, unless others are named. */
  together(nodes?: readonly RingNode[]): Promise<void>;
  /** Has a third region with one node join the ring and have claims and logins, until the ring is given back. */
  addWitness(): Promise<void>;
  /** Where a node's data, configuration and log are. */
  folderOf(node: RingNode): string;
  /** Gives the ring to the next user who waits for it, after repairing what was left broken. */
  close(): Promise<void>;
  /** Ends the ring, and waits until nothing is left of it: for rings that this process started for itself. */
  end(): Promise<void>;
}

const POLL_MS = 50;
const TOGETHER_MS_MAX = 180_000;
/** After an hour of load there is much to read before a node serves, and the load goes on beside it. */
const SERVING_MS_MAX = 600_000;

/** Waits for a turn with a ring that is ready. */
export async function openRing(runFolder: string): Promise<Ring> {
  const files = runFiles(runFolder);
  const description: RingDescription = JSON.parse(await readFile(files.ring, 'utf8'));
  const supervisor = supervisorClient(files.socket);
  const giveBack = await supervisor.turn();
  const { regions, secretsFolder } = description;
  const nodes = regions.flatMap((region) => region.nodes);
  const [witness] = description.witness.nodes;
  if (witness === undefined) throw new RangeError(`${files.ring} names no witness`);
  const act = ({ name }: RingNode, action: string) => supervisor.post(`/nodes/${name}/${action}`);
  const settings: Ring['settings'] = (region, role) =>
    settingsOf(regionOf(regions, region), secretFile(secretsFolder, `ring-role/${role}`));
  return {
    file: files.ring,
    description,
    nodes,
    witness,
    settings,
    access: (region) => {
      const { CASSANDRA_CONTACT_POINTS: addresses, CASSANDRA_PORT: port, ...webhead } = settings(region, 'webhead');
      return {
        contactPoints: addresses.join(','),
        port,
        dataCentre: region,
        roleSecrets: {
          WEBHEAD: webhead.CASSANDRA_ROLE_SECRET,
          DBWRITER: settings(region, 'dbwriter').CASSANDRA_ROLE_SECRET,
          TOKENSERVER: settings(region, 'tokenserver').CASSANDRA_ROLE_SECRET,
        },
      };
    },
    status: async () => {
      const status = await supervisor.status();
      if (status === undefined) throw new Error('the ring is gone');
      return status;
    },
    cut: (one, other) => supervisor.post(`/links/${one}/${other}/cut`),
    heal: (one, other) => supervisor.post(`/links/${one}/${other}/heal`),
    kill: (node) => act(node, 'kill'),
    admit: (node, mode) => act(node, `admit/${mode}`),
    erase: (node) => act(node, 'erase'),
    backup: (node) => act(node, 'backup'),
    freeze: (node) => act(node, 'freeze'),
    thaw: (node) => act(node, 'thaw'),
    correct: (node) => act(node, 'correct'),
    stop: (node) => act(node, 'stop'),
    raise: (node) => act(node, 'start'),
    start: async (node) => {
      await act(node, 'start');
      const { state } = (await supervisor.status())?.nodes.find(({ name }) => name === node.name) ?? {};
      if (state === 'stopped') throw new Error(`${node.name} does not start: without rows, it waits to be admitted`);
      await waitUntilServing(node, { msMax: SERVING_MS_MAX });
    },
    together: (those = nodes) => waitUntilTogether(those, { msMax: TOGETHER_MS_MAX }),
    addWitness: () => supervisor.post('/witness'),
    folderOf: ({ name }) => join(dirname(files.ring), name),
    close: async () => giveBack(),
    end: async () => {
      process.kill(Number(await readFile(files.pid, 'utf8')), 'SIGTERM');
      while (existsSync(runFolder)) await sleep(POLL_MS);
    },
  };
}

function regionOf(regions: readonly RingRegion[], name: string): RingRegion {
  const region = regions.find((one) => one.name === name);
  if (region !== undefined) return region;
  throw new RangeError(`region must be one of ${regions.map((one) => one.name).join(', ')}, got ${name}`);
}

function settingsOf({ name, nodes }: RingRegion, roleSecret: string) {
  return {
    STORE: 'cassandra',
    CASSANDRA_CONTACT_POINTS: nodes.map(({ address }) => address),
    CASSANDRA_PORT: nodes[0]?.cqlPort ?? 0,
    CASSANDRA_DATA_CENTRE: name,
    CASSANDRA_ROLE_SECRET: `file:${roleSecret}`,
    CASSANDRA_REQUESTS_MAX: 1024,
    CASSANDRA_REQUEST_MS_MAX: 2000,
    CASSANDRA_CONFIRMATIONS_MAX: 256,
    CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX: 64,
  } as const;
}
