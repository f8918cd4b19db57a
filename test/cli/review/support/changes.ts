/** Typical edits to `regions/`. Edits that affect different layers share one synthesis. */

import { prod } from '../../../fixtures/regions/prod.ts';
import type { Changes } from '../../../regions/changed-environments.ts';

interface ChangedEnvironment {
  readonly environment: 'loadtest' | 'prod';
  readonly changes: Changes;
}

const SIZES = 'prod.shape.twoRegions';
const [first, second, third] = prod.regions;

export const OAUTH_CLIENT = {
  id: '0123456789abcdef',
  name: 'Notes',
  redirectUri: 'https://notes.example.org/',
  scope: 'profile',
};

export const CHANGED = {
  largerWebheads: {
    environment: 'prod',
    changes: { [`${SIZES}.clusters.webhead.instanceType`]: 'c7g.xlarge', [`${SIZES}.ring.volumeGiB`]: 100 },
  },
  moreWebheads: {
    environment: 'prod',
    changes: { [`${SIZES}.clusters.webhead.machinesMin`]: 6, [`${SIZES}.clusters.webhead.machinesMax`]: 12 },
  },
  otherOrder: { environment: 'prod', changes: { 'prod.regions': [second, first, third] } },
  otherName: { environment: 'prod', changes: { 'prod.accountsName': 'login.idp.example.org' } },
  /** Affects the data, services and monitoring layers, in that order. */
  oneInEachLayer: {
    environment: 'prod',
    changes: {
      [`${SIZES}.ring.instanceType`]: 'r7g.xlarge',
      [`${SIZES}.ring.volumeGiB`]: 400,
      'prod.oauthClients': [OAUTH_CLIENT],
      'prod.operatorsMailbox': 'oncall@example.org',
    },
  },
  moreZones: {
    environment: 'loadtest',
    changes: { 'loadtest.regions[0].zones[3]': { name: 'us-east-1d', id: 'use1-az6', slot: 3 } },
  },
  noGenerators: {
    environment: 'loadtest',
    changes: {
      'loadtest.shape.twoRegions.generators': undefined,
      'loadtest.mail': { via: 'ses', sender: 'accounts@loadtest.idp.example.org' },
    },
  },
  recordedImages: { environment: 'loadtest', changes: recordedImages() },
} as const satisfies Readonly<Record<string, ChangedEnvironment>>;

function recordedImages(): Changes {
  const record = (digit: string) => ({
    contentHash: digit.repeat(64),
    owner: '222222222222',
    release: '000000000000',
    amis: { 'us-east-1': `ami-${digit.repeat(16)}1`, 'us-west-2': `ami-${digit.repeat(16)}2` },
  });
  const nodes = [0, 1].flatMap((region) =>
    [0, 1, 2].map((node) => [
      `loadtest.regions[${region}].ringNodes[${node}].image`,
      `ami-${'b'.repeat(16)}${region + 1}`,
    ]),
  );
  return {
    // Images are baked in one account, and prod cannot share its account because it retains data.
    prod: undefined,
    'loadtest.images': 'recorded',
    ...Object.fromEntries(nodes),
    'recorded-images.service': [record('a')],
    'recorded-images.ring': [record('b')],
  };
}
