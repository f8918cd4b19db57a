/** Tests the estimate of a move's pause, and that the documented way around the tunnel fits the templates. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { estimatePause } from '../../../app/store-move/pause.ts';
import { endpointName } from '../../../cli/topology/flows.ts';
import { readTopology } from '../../../cli/topology/model.ts';
import { environmentStacks } from '../review/support/edited-stacks.ts';

test.each([
  [{ rows: 12_000_000, tunnels: 2 }, 'about 7.7 hours, to copy 12000000 rows through a Session Manager tunnel'],
  [{ rows: 12_000_000, tunnels: 1 }, 'about 5.3 hours'],
  [{ rows: 12_000_000, tunnels: 0 }, 'about 35 minutes, to copy 12000000 rows without a tunnel.'],
  [{ rows: 4_000_000, tunnels: 2 }, 'about 2.6 hours'],
  [
    { rows: 0, tunnels: 0, tunneledSyncBytes: 1e9 },
    'about 24 minutes, to copy 0 rows and 1000 MB of Sync data through',
  ],
  [{ rows: 0, tunnels: 2 }, 'a minute or two at most'],
])('%j pauses writes for %s', (transfer, text) => expect(estimatePause(transfer).text).toContain(text));

test.each([
  ['prod', 'Cassandra load balancer 9042'],
  ['mysqltest', 'MySQL instances 3306'],
])("in %s, the guide's security groups reach the internet, AWS, Sync's database and %s", (environment, store) => {
  const [, names = ''] =
    /'Name=description,Values=(.*)'/.exec(readFileSync('docs/operations/store-move.md', 'utf8')) ?? [];
  const reached = readTopology(environmentStacks(environment))
    .flows.filter(
      ({ from }) =>
        typeof from !== 'string' &&
        from.stack.region === 'us-east-1' &&
        names.split(',').includes(String(from.resource.Properties?.['GroupDescription'])),
    )
    // The instance is in a webhead's subnet, so it cannot rely on a rule that names another subnet.
    .filter(({ rules }) => rules.every(({ direction, peer }) => direction === 'out' || 'group' in peer))
    .map(({ to, fromPort }) => `${endpointName(to)} ${fromPort}`);
  expect(reached).toEqual(
    expect.arrayContaining(['internet 443', 'VPC endpoints 443', 'Sync database instances 3306', store]),
  );
});
