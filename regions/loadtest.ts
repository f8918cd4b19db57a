/**
 * The loadtest environment: a short-lived copy of the full topology, at the smallest size that has a Cassandra ("ring")
 * node in each of three zones. `schema.ts` documents the fields.
 */

import type * as z from 'zod';
import { sizesOf } from './derived.ts';
import { prod } from './prod.ts';
import type { environmentSchema } from './schema.ts';

/**
 * Set this to true for results that apply to prod. The burstable instances below are not representative.
 * Change it while loadtest is not deployed, because volumes cannot shrink.
 */
const USE_PROD_SIZES = false;

export const loadtest = {
  name: 'loadtest',
  account: '222222222222', // Placeholder: enter your AWS account id.
  regions: [
    {
      name: 'us-east-1',
      cidr: '10.40.0.0/16',
      zones: [
        { name: 'us-east-1a', id: 'use1-az1', slot: 0 },
        { name: 'us-east-1b', id: 'use1-az2', slot: 1 },
        { name: 'us-east-1c', id: 'use1-az4', slot: 2 },
      ],
      ringNodes: [
        { name: 'ring-1', zone: 'us-east-1a', address: '10.40.40.20', seed: true },
        { name: 'ring-2', zone: 'us-east-1b', address: '10.40.41.20', seed: true },
        { name: 'ring-3', zone: 'us-east-1c', address: '10.40.42.20', seed: true },
      ],
    },
    {
      name: 'us-west-2',
      cidr: '10.41.0.0/16',
      zones: [
        { name: 'us-west-2a', id: 'usw2-az1', slot: 0 },
        { name: 'us-west-2b', id: 'usw2-az2', slot: 1 },
        { name: 'us-west-2c', id: 'usw2-az3', slot: 2 },
      ],
      ringNodes: [
        { name: 'ring-4', zone: 'us-west-2a', address: '10.41.40.20', seed: true },
        { name: 'ring-5', zone: 'us-west-2b', address: '10.41.41.20', seed: true },
        { name: 'ring-6', zone: 'us-west-2c', address: '10.41.42.20', seed: true },
      ],
    },
  ],
  // Placeholders: enter your Route 53 hosted zone, and replace every name in example.org.
  publicZone: { id: 'Z0LOAD789ABCDEFGHIJK', name: 'loadtest.idp.example.org' },
  accountsName: 'accounts.loadtest.idp.example.org',
  tokensName: 'tokens.loadtest.idp.example.org',
  // The load test signs up users. Strangers cannot verify an account, because the sink delivers no email.
  signUp: 'open',
  mail: { via: 'sink' },
  operatorsMailbox: 'operators@example.org',
  budgetDollarsAMonth: 400,
  images: 'built',
  keepsData: false,
  lifetime: { deletedAtHour: 3 },
  security: { isolateDbwriters: true },
  shape: {
    twoRegions: {
      clusters: {
        webhead: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 6 },
        keysigner: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 4 },
        dbwriter: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 4 },
        tokenserver: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 6 },
      },
      logRouters: { instanceType: 't4g.small', machines: 2 },
      ring: { instanceType: 'r7g.large', volumeGiB: 50, replicationFactor: 3 },
      witness: {
        none: 'Load test data is disposable, and region failures are tested on the local Cassandra cluster.',
      },
      natGateways: 'one',
      endpointZones: 'one',
      search: { instanceType: 't3.small.search', machines: 1, volumeGiB: 50, daysKept: 3 },
      generators: { instanceType: 'c7g.large', machinesMax: 5 },
      requestsPerAddressMax: 2000,
      probe: true,
      ...(USE_PROD_SIZES ? sizesOf(prod.shape.twoRegions) : {}),
    },
  },
} as const satisfies z.input<typeof environmentSchema>;
