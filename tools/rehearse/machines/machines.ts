/**
 * Containers that follow what moto says of instances, interfaces and volumes. One loop compares the two and does what is missing, whoever asked for it: a
 * machine, an operator, Auto Scaling, or a person who kills a machine.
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

/** Moto needs some 20 ms of a processor to list the instances of a region. */
const LOOK_EVERY_MS = 500;
const POLL_MS = 50;
/** Cassandra's own limit for its end is the longest. */
const WAIT_MS_MAX = 120_000;
/** Systemd needs some seven in each container, and the usual 128 are not enough for twenty. */
const INOTIFY_INSTANCES_MIN = 1024;
const INOTIFY_FILE = '/proc/sys/fs/inotify/max_user_instances';
/** Of the room, in memory: what machines write outside of their volumes ends with them. */
const MEMORY_FOLDER = '/run/machines';

interface MachinesOptions {
  readonly network: Network;
  readonly balancers: Balancers;
  /** The folder of each image's root file system, by the parameter that launch templates name. */
  readonly images: ReadonlyMap<string, string>;
  /** Keeps the volumes: those of an earlier rehearsal are found again. */
  readonly folder: string;
  /** The only region whose services run: of others there are the ring nodes alone. @default - all run */
  readonly only?: string | undefined;
  /** Called after machines came or went, or got another interface. */
  readonly onChange: () => void;
}

export async function openMachines(world: World, options: MachinesOptions): Promise<Machines> {
  const { network, balancers, images, folder, only, onChange } = options;
  // It stays: another rehearsal may need it, and it only is a limit.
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
      if (leader === undefined) throw new RangeError(`the machine ${instanceId} does not run`);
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

/** A look that fails is told once, and the next one may do better. */
async function follow(look: () => Promise<void>, signal: AbortSignal): Promise<void> {
  let told = '';
  while (!signal.aborted) {
    await look().catch((error: unknown) => {
      if (!signal.aborted && String(error) !== told) process.stderr.write(`machines: ${String(error)}\n`);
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
