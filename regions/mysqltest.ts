/** The mysqltest environment: loadtest with Aurora MySQL in place of Cassandra. `schema.ts` documents the fields. */

import type * as z from 'zod';
import type { environmentSchema } from './schema.ts';

export const mysqltest = {
  name: 'mysqltest',
  account: '555555555555', // Placeholder: enter your AWS account id.
  regions: [
    {
      name: 'us-east-1',
      cidr: '10.60.0.0/16',
      zones: [
        { name: 'us-east-1a', id: 'use1-az1', slot: 0 },
        { name: 'us-east-1b', id: 'use1-az2', slot: 1 },
        { name: 'us-east-1c', id: 'use1-az4', slot: 2 },
      ],
      ringNodes: [],
    },
    {
      name: 'us-west-2',
      cidr: '10.61.0.0/16',
      zones: [
        { name: 'us-west-2a', id: 'usw2-az1', slot: 0 },
        { name: 'us-west-2b', id: 'usw2-az2', slot: 1 },
        { name: 'us-west-2c', id: 'usw2-az3', slot: 2 },
      ],
      ringNodes: [],
    },
  ],
  // Placeholders: enter your Route 53 hosted zone, and replace every name in example.org.
  publicZone: { id: 'Z0MYSQL89ABCDEFGHIJK', name: 'mysqltest.idp.example.org' },
  accountsName: 'accounts.mysqltest.idp.example.org',
  tokensName: 'tokens.mysqltest.idp.example.org',
  // The load test signs up users. Strangers cannot verify an account, because the sink delivers no email.
  signUp: 'open',
  mail: { via: 'sink' },
  operatorsMailbox: 'operators@example.org',
  budgetDollarsAMonth: 400,
  images: 'built',
  keepsData: false,
  lifetime: { deletedAtHour: 3 },
  shape: {
    twoRegions: {
      clusters: {
        webhead: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 6 },
        keysigner: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 4 },
        dbwriter: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 4 },
        tokenserver: { instanceType: 't4g.small', machinesMin: 2, machinesMax: 6 },
      },
      logRouters: { instanceType: 't4g.small', machines: 2 },
      store: 'mysql',
      mysql: {
        instanceType: 'db.r7g.large',
        engineVersion: '8.4.mysql_aurora.8.4.7',
        maintenanceWindow: { day: 'sun', hour: 6 },
      },
      // Has no effect without `ringNodes`.
      ring: { instanceType: 'r7g.large', volumeGiB: 50, replicationFactor: 3 },
      witness: { none: 'MySQL has a single writer, so there is no tie to break.' },
      sync: {
        instanceType: 't4g.small',
        machinesMin: 2,
        machinesMax: 4,
        mysql: {
          instanceType: 'db.serverless',
          capacity: { minAcus: 0.5, maxAcus: 8 },
          engineVersion: '8.4.mysql_aurora.8.4.7',
        },
        budgetDollarsAMonth: 100,
      },
      natGateways: 'one',
      endpointZones: 'one',
      search: { instanceType: 't3.small.search', machines: 1, volumeGiB: 50, daysKept: 3 },
      generators: { instanceType: 'c7g.large', machinesMax: 5 },
      requestsPerAddressMax: 2000,
      probe: true,
    },
  },
} as const satisfies z.input<typeof environmentSchema>;
