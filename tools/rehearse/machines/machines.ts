/**
 * Runs one container per EC2 instance in moto. A single reconciliation loop applies all changes to instances,
 * interfaces and volumes, whether they come from an instance, an operator or Auto Scaling.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Balancers, Machines, Network, World } from '../world.ts';
import { backUp } from './back-up.ts';
import { runInside } from './command.ts';
import { createFleet } from './fleet.ts';
import { named } from './named.ts';
import { createPreparation } from './prepare.ts';
import { createVolumes } from './volumes.ts';

/** Listing a region's instances costs moto about 20 ms of CPU time. */
const LOOK_EVERY_MS = 500;
const POLL_MS = 50;
/** Covers the longest stop timeout, which is Cassandra's. */
const WAIT_MS_MAX = 120_000;
/** Systemd uses about seven inotify instances per container, so the default of 128 is too low for twenty containers. */
const INOTIFY_INSTANCES_MIN = 1024;
const INOTIFY_FILE = '/proc/sys/fs/inotify/max_user_instances';
/** On the sandbox's tmpfs. Anything that an instance writes outside its volumes is discarded with it. */
const MEMORY_FOLDER = '/run/machines';

interface MachinesOptions {
  readonly network: Network;
  readonly balancers: Balancers;
  /** Image directories by the SSM parameter that launch templates reference. */
  readonly images: ReadonlyMap<string, string>;
  /** The directory for volume files. Volumes of a previous rehearsal are reused. */
  readonly folder: string;
  /** Runs services only in this region. Other regions run only Cassandra nodes. @default - all regions */
  readonly only?: string | undefined;
  /** Called after an instance has started, stopped or gained an interface. */
  readonly onChange: () => void;
}

export async function openMachines(world: World, options: MachinesOptions): Promise<Machines> {
  const { network, balancers, images, folder, only, onChange } = options;
  // The limit is not restored afterwards, because another rehearsal may depend on it.
  if (Number(readFileSync(INOTIFY_FILE, 'utf8')) < INOTIFY_INSTANCES_MIN) {
    writeFileSync(INOTIFY_FILE, String(INOTIFY_INSTANCES_MIN));
  }
  await mkdir(MEMORY_FOLDER, { recursive: true });

  const volumes = createVolumes(world, join(folder, 'volumes'));
  const prepare = createPreparation(world, { network, volumes, images, folder: MEMORY_FOLDER });
  const closing = new AbortController();
  const fleet = createFleet(world, {
    network,
    balancers,
    only,
    prepare,
    onStep: () => !closing.signal.aborted && onChange(),
  });
  const looking = follow(fleet.look, closing.signal);

  const called = (name: string) => {
    const member = fleet.members.get(named([...fleet.members.keys()], name));
    if (member === undefined) throw new RangeError(`${name} is gone`);
    return member;
  };
  const locals = () => [...fleet.members.values()].flatMap(({ local }) => local ?? []);
  const tell = async (operation: 'StartInstances' | 'StopInstances', name: string) => {
    const { id, region } = called(name).instance;
    await world.moto.call({ service: 'ec2', region, operation, parameters: { InstanceIds: [id] } });
  };

  return {
    get running() {
      return locals().flatMap(({ isThere, description }) => (isThere ? description : []));
    },
    run: async (instanceId, command, secondsMax) => {
      const leader = locals().find(({ description }) => description.instanceId === instanceId)?.leader;
      if (leader === undefined) throw new RangeError(`instance ${instanceId} is not running`);
      return runInside(leader, command, secondsMax);
    },
    kill: async (name) => called(name).local?.end('killed'),
    stop: async (name) => {
      const member = called(name);
      member.isHeld = true;
      await tell('StopInstances', name);
      await until(() => member.isDown && member.work === undefined, `${name} did not shut down`);
    },
    start: async (name) => {
      const member = called(name);
      await tell('StartInstances', name);
      await until(() => !member.isDown && member.work === undefined, `${name} did not start`);
      member.isHeld = false;
    },
    backUp: () => backUp(fleet, { moto: world.moto, volumes }),
    close: async () => {
      closing.abort();
      await looking;
      await fleet.close();
      await rm(MEMORY_FOLDER, { recursive: true, force: true });
    },
  };
}

/** Reconciles until aborted. An error is logged once and does not stop the loop. */
async function follow(look: () => Promise<void>, signal: AbortSignal): Promise<void> {
  let told = '';
  while (!signal.aborted) {
    await look().catch((error: unknown) => {
      if (!signal.aborted && String(error) !== told) process.stderr.write(`instances: ${String(error)}\n`);
      told = String(error);
    });
    await sleep(LOOK_EVERY_MS, undefined, { signal }).catch(() => undefined);
  }
}

async function until(isDone: () => boolean, fault: string): Promise<void> {
  const deadline = Date.now() + WAIT_MS_MAX;
  while (!isDone()) {
    if (Date.now() > deadline) throw new Error(`${fault} within ${WAIT_MS_MAX / 1000} s`);
    await sleep(POLL_MS);
  }
}
