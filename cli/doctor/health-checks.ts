/**
 * `picl-idp doctor` check for Route 53 health checks that an operator inverted to drain a region and did not reset. Not
 * every region has an alarm for this condition.
 */

import type { Route53Client } from '@aws-sdk/client-route-53';
import { bounded, using } from '../../app/cli/aws.ts';
import { type AssembledStack, resourcesOf } from '../assembly.ts';
import { physicalIds } from '../deployed-stack.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

export const healthChecksCheck: Check = {
  name: 'health checks',
  async run({ stacks }) {
    const edges = stacks.filter((stack) => stack.layer === 'edge');
    const { Route53Client } = (await import('@aws-sdk/client-route-53')).default;
    // Route 53 is a global service.
    return using(new Route53Client({ region: 'us-east-1' }), (client) =>
      checkEach(edges, { subject: subjectOf, find: (edge) => findInverted(client, edge) }),
    );
  },
};

async function findInverted(client: Route53Client, edge: AssembledStack): Promise<Finding> {
  const subject = subjectOf(edge);
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  const { GetHealthCheckCommand } = (await import('@aws-sdk/client-route-53')).default;
  const ids = await using(new CloudFormationClient({ region: edge.region }), (stacks) =>
    physicalIds(stacks, edge.name),
  );
  const checks = resourcesOf([edge], 'AWS::Route53::HealthCheck').flatMap(({ id }) => ids.get(id) ?? []);
  if (checks.length === 0) return { subject, verdict: 'ok', detail: 'not deployed yet' };
  const found = await Promise.all(
    checks.map((HealthCheckId) => client.send(new GetHealthCheckCommand({ HealthCheckId }), bounded())),
  );
  const inverted = found
    .map(({ HealthCheck: check }) => check?.HealthCheckConfig)
    .filter((config) => config?.Inverted === true)
    .map((config) => config?.FullyQualifiedDomainName);
  if (inverted.length === 0)
    return { subject, verdict: 'ok', detail: 'the region receives traffic while it is healthy' };
  const detail = `traffic is routed away because these health checks are inverted: ${inverted.sort().join(', ')}`;
  // `away` is a shell function from the runbook. It updates the health checks of the region in `$R`.
  const remedy = `once the region is healthy: R=${edge.region}; away --no-inverted (see docs/runbook.md)`;
  return { subject, verdict: 'fault', detail, remedy };
}

function subjectOf({ region }: AssembledStack): string {
  return `health checks ${region}`;
}
