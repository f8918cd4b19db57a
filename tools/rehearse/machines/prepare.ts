/** Resolves a new instance's image layers, launch settings, memory size and DNS server. */

import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import type { Network, World } from '../world.ts';
import { type Instance, readLaunch, readMemoryMiB } from './instances.ts';
import { createMachine, type LocalMachine } from './machine.ts';
import { makeLayer } from './root.ts';
import type { Volumes } from './volumes.ts';

interface PrepareOptions {
  readonly network: Network;
  readonly volumes: Volumes;
  /** Image directories by the SSM parameter that launch templates reference. */
  readonly images: ReadonlyMap<string, string>;
  /** A tmpfs directory that disappears with the sandbox. */
  readonly folder: string;
}

/** @returns a function that configures an instance's container without starting it. */
export function createPreparation(
  { moto, registry, authority }: World,
  { images, folder, ...parts }: PrepareOptions,
): (name: string, instance: Instance) => Promise<LocalMachine> {
  const layers = new Map<string, Promise<string>>();
  const memory = new Map<string, Promise<number>>();

  return async (name, instance) => {
    const launch = await readLaunch(moto, instance);
    const image = images.get(launch.imageParameter);
    if (image === undefined)
      throw new RangeError(`${name} needs the image ${launch.imageParameter}, which has not been built`);
    const layer = await once(layers, image, async () => {
      const own = await mkdtemp(join(folder, 'layer-'));
      return makeLayer(image, { folder: own, certificate: authority.certificate });
    });
    const memoryMiB = await once(memory, instance.type, () => readMemoryMiB(moto, instance));
    const network = String(registry.byPhysicalId(instance.vpcId, instance.region)?.declared['CidrBlock']);
    const nameServer = nameServerOf(network);
    return createMachine(
      { name, instance, launch, image: [layer, image], nameServer, memoryMiB },
      { folder, ...parts },
    );
  };
}

/** Shares one promise per key between callers. A rejected promise is evicted, so that the next caller retries. */
function once<Value>(made: Map<string, Promise<Value>>, key: string, make: () => Promise<Value>): Promise<Value> {
  const known = made.get(key);
  if (known !== undefined) return known;
  const value = make();
  made.set(key, value);
  value.catch(() => made.delete(key));
  return value;
}

/**
 * Returns the VPC resolver's address, which is the base of the CIDR block plus two.
 * @param network for example 10.40.0.0/16.
 */
export function nameServerOf(network: string): string {
  const [, start, last] = /^(\d+\.\d+\.\d+\.)(\d+)\/\d+$/.exec(network) ?? [];
  if (start === undefined) throw new RangeError(`expected a CIDR block such as 10.40.0.0/16, got ${network}`);
  return `${start}${Number(last) + 2}`;
}
