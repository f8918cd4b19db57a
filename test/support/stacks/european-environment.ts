/** A two-region environment in Europe that shares no value with `regions/`. */

import { type AssembledStack, readAssembly } from '../../../cli/topology/assembly.ts';
import { imagesOf } from '../../../lib/model/image/machine-image.ts';
import { createTwoRegions } from '../../../lib/stacks/two-regions.ts';
import { type Environment, type Region, withKind } from '../../../regions/schema.ts';
import { emptyApp } from '../../support/construct-stack.ts';

/** @param network the first two octets of its /16. */
export function regionAt(name: string, zonePrefix: string, network: string, firstNode: number): Region {
  const zones = ['a', 'b'].map((letter, slot) => ({
    name: `${name}${letter}`,
    id: `${zonePrefix}-az${slot + 1}`,
    slot,
  }));
  const ringNodes = zones.map(({ name: zone, slot }) => ({
    name: `ring-${firstNode + slot}`,
    zone,
    address: `${network}.${40 + slot}.20`,
    seed: true,
  }));
  return { name, cidr: `${network}.0.0/16`, zones, ringNodes };
}

export function europeanEnvironment(changes: Partial<Environment> = {}): Environment {
  const size = { instanceType: 't4g.small', machinesMin: 2, machinesMax: 2 };
  return withKind({
    name: 'perf',
    account: '444455556666',
    regions: [regionAt('eu-central-1', 'euc1', '10.7', 1), regionAt('eu-west-1', 'euw1', '10.8', 3)],
    publicZone: { id: 'Z0PERF789ABCDEFGHIJK', name: 'perf.example.net' },
    accountsName: 'accounts.perf.example.net',
    tokensName: 'tokens.perf.example.net',
    mail: { via: 'ses', sender: 'accounts@perf.example.net' },
    operatorsMailbox: 'operators@example.net',
    budgetDollarsAMonth: 400,
    images: 'built',
    keepsData: false,
    lifetime: { deletedAtHour: 3 },
    shape: {
      twoRegions: {
        clusters: { webhead: size, keysigner: size, dbwriter: size, tokenserver: size },
        logRouters: { instanceType: 't4g.small', machines: 2 },
        ring: { instanceType: 'r7g.large', volumeGiB: 50, replicationFactor: 2 },
        witness: { none: 'This environment never tests the loss of a region.' },
        natGateways: 'one',
        endpointZones: 'one',
        search: { instanceType: 't3.small.search', machines: 1, volumeGiB: 50, daysKept: 3 },
        requestsPerAddressMax: 2000,
      },
    },
    ...changes,
  });
}

export function synthesized(environment: Environment): readonly AssembledStack[] {
  const app = emptyApp();
  const built = imagesOf({ folder: 'regions', contentHash: '0'.repeat(64) });
  createTwoRegions(app, { environment, images: { built, recorded: { service: [], ring: [] }, releases: {} } });
  return readAssembly(app.synth().directory);
}
