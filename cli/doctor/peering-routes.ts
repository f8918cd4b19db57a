/** `picl-idp doctor` check for routes to a peering connection that no longer exists, as after a region was rebuilt. */

import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { type Check, checkEach, fault, ok, type Result } from './finding.ts';

export const peeringRoutesCheck: Check = {
  name: 'peering routes',
  run({ stacks }) {
    const subject = ({ region }: AssembledStack) => `${peeringRoutesCheck.name} ${region}`;
    return checkEach(
      stacks.filter(({ layer }) => layer === 'peering'),
      { subject, find: async (stack) => ({ subject: subject(stack), ...(await checkRoutes(stack)) }) },
    );
  },
};

async function checkRoutes({ region, environment = '' }: AssembledStack): Promise<Result> {
  const { EC2 } = (await import('@aws-sdk/client-ec2')).default;
  const Filters = [{ Name: 'tag:picl-idp:environment', Values: [environment] }];
  const { RouteTables: tables = [] } = await withClient(new EC2({ region }), (client) =>
    client.describeRouteTables({ Filters }, timeoutOptions()),
  );
  const routes = tables.flatMap(({ Routes = [] }) => Routes);
  const lost = routes.flatMap(({ State, VpcPeeringConnectionId: id }) => (State === 'blackhole' && id ? id : []));
  if (lost.length === 0) return ok('no route leads to a deleted connection');
  return fault(
    `${lost.length} routes drop their traffic, because ${[...new Set(lost)].join(', ')} no longer exists`,
    'see "Peer the regions again" in docs/operations/disaster-recovery.md',
  );
}
