/**
 * The prod environment: the full topology, with data that is retained when instances or stacks are deleted. Two regions
 * serve clients. The third is the witness, whose single Cassandra ("ring") node breaks quorum ties. `schema.ts`
 * documents the fields.
 */

import type * as z from 'zod';
import type { environmentSchema } from './schema.ts';

export const prod = {
  name: 'prod',
  account: '333333333333', // Placeholder: enter your AWS account id.
  regions: [
    {
      name: 'us-east-1',
      cidr: '10.20.0.0/16',
      zones: [
        { name: 'us-east-1a', id: 'use1-az1', slot: 0 },
        { name: 'us-east-1b', id: 'use1-az2', slot: 1 },
        { name: 'us-east-1c', id: 'use1-az4', slot: 2 },
      ],
      ringNodes: [
        { name: 'ring-1', zone: 'us-east-1a', address: '10.20.40.20', seed: true },
        { name: 'ring-2', zone: 'us-east-1b', address: '10.20.41.20', seed: true },
        { name: 'ring-3', zone: 'us-east-1c', address: '10.20.42.20', seed: true },
      ],
    },
    {
      name: 'us-west-2',
      cidr: '10.21.0.0/16',
      zones: [
        { name: 'us-west-2a', id: 'usw2-az1', slot: 0 },
        { name: 'us-west-2b', id: 'usw2-az2', slot: 1 },
        { name: 'us-west-2c', id: 'usw2-az3', slot: 2 },
      ],
      ringNodes: [
        { name: 'ring-4', zone: 'us-west-2a', address: '10.21.40.20', seed: true },
        { name: 'ring-5', zone: 'us-west-2b', address: '10.21.41.20', seed: true },
        { name: 'ring-6', zone: 'us-west-2c', address: '10.21.42.20', seed: true },
      ],
    },
    {
      name: 'us-east-2',
      cidr: '10.22.0.0/16',
      zones: [{ name: 'us-east-2a', id: 'use2-az1', slot: 0 }],
      ringNodes: [{ name: 'ring-7', zone: 'us-east-2a', address: '10.22.40.20', seed: false }],
    },
  ],
  // Placeholders: enter your Route 53 hosted zone, and replace every name in example.org.
  publicZone: { id: 'Z0PROD789ABCDEFGHIJK', name: 'idp.example.org' },
  accountsName: 'accounts.idp.example.org',
  tokensName: 'tokens.idp.example.org',
  // Only these addresses and domains, and invited users, can sign up. A public service uses 'open' and no list.
  signUp: 'closed',
  signUpAllow: ['example.org'],
  mail: { via: 'ses', sender: 'accounts@idp.example.org' },
  operatorsMailbox: 'operators@example.org',
  // Without Sync storage, which has its own allowance. See "What it costs" in docs/aws.md.
  budgetDollarsAMonth: 5500,
  images: 'recorded',
  keepsData: true,
  // See docs/operations/backups-on-aws.md and docs/operations/disaster-recovery.md.
  // backups: {
  //   copyToAccount: '777777777777', // first prepare it with `picl-idp backups template`
  //   escrowKey: 'x25519:...', // from `picl-idp escrow keygen`
  //   complianceLock: true, // cannot be undone
  // },
  security: {
    // See docs/aws/auditing.md. Use 'existing' if the account or its organization already has a trail.
    trail: 'create',
    recordSessions: true,
    isolateDbwriters: true,
    // See docs/aws/access-control.md. With `roles`, no other principal can read the secrets.
    permissionsBoundary: true,
    // roles: { operators: ['idp-operator'], deployers: ['idp-ci', 'idp-admin'] },
  },
  shape: {
    twoRegions: {
      // Sized so that one region alone can serve all peak rates in criteria.ts at once. See "Sizes" in
      // docs/aws/topology.md.
      clusters: {
        webhead: { instanceType: 'c7g.large', machinesMin: 3, machinesMax: 21 },
        keysigner: { instanceType: 'c7g.medium', machinesMin: 3, machinesMax: 6 },
        dbwriter: { instanceType: 'c7g.medium', machinesMin: 3, machinesMax: 9 },
        tokenserver: { instanceType: 't4g.small', machinesMin: 3, machinesMax: 9 },
      },
      logRouters: { instanceType: 't4g.small', machines: 2 },
      ring: { instanceType: 'm7g.xlarge', volumeGiB: 200, replicationFactor: 3 },
      witness: { region: 'us-east-2', instanceType: 'r7g.large', volumeGiB: 50 },
      // A storage node in each serving region. See docs/aws/sync-on-aws.md for their cost.
      sync: {
        nodePerRegion: true,
        instanceType: 'c7g.medium',
        machinesMin: 3,
        machinesMax: 9,
        mysql: { instanceType: 'db.r7g.large', engineVersion: '8.4.mysql_aurora.8.4.7' },
        budgetDollarsAMonth: 1537,
      },
      natGateways: 'one-a-zone',
      endpointZones: 'two',
      idleTimeoutSeconds: 175,
      ecdsaCertificates: true,
      // Recommended: a synthetic user, which pages if sign-in or Sync fails (docs/aws/alarms.md).
      // probe: true,
      search: { instanceType: 't3.medium.search', machines: 3, volumeGiB: 100, daysKept: 14 },
      requestsPerAddressMax: 2000,
    },
  },
} as const satisfies z.input<typeof environmentSchema>;
