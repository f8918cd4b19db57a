/**
 * `picl-idp doctor` check for Route 53 health checks that an operator inverted or disabled to drain a region and did not
 * reset. Not every region has an alarm for this condition.
 */

import type { Route53Client } from '@aws-sdk/client-route-53';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import type { Environment } from '../../regions/schema.ts';
import { physicalIds } from '../aws/deployed-stack.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

export const healthChecksCheck: Check = {
  name: 'health checks',
  async run({ environment, stacks }) {
    const hasHealthCheck = (stack: AssembledStack) => resourcesOf([stack], 'AWS::Route53::HealthCheck').length > 0;
    const checkedStacks = stacks.filter(
      (stack) => stack.layer === 'edge' || (stack.layer === 'sync' && hasHealthCheck(stack)),
    );
    const { Route53Client } = (await import('@aws-sdk/client-route-53')).default;
    // Route 53 is a global service.
    return withClient(new Route53Client({ region: 'us-east-1' }), (client) =>
      checkEach(checkedStacks, {
        subject: findingSubject,
        find: (stack) => findOverridden(client, stack, environment),
      }),
    );
  },
};

async function findOverridden(
  client: Route53Client,
  stack: AssembledStack,
  environment: Environment,
): Promise<Finding> {
  const subject = findingSubject(stack);
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  const { GetHealthCheckCommand } = (await import('@aws-sdk/client-route-53')).default;
  const ids = await withClient(new CloudFormationClient({ region: stack.region }), (cloudFormation) =>
    physicalIds(cloudFormation, stack.name),
  );
  const healthCheckIds = resourcesOf([stack], 'AWS::Route53::HealthCheck').flatMap(({ id }) => ids.get(id) ?? []);
  if (healthCheckIds.length === 0) return { subject, verdict: 'ok', detail: 'not deployed yet' };
  const responses = await Promise.all(
    healthCheckIds.map((HealthCheckId) => client.send(new GetHealthCheckCommand({ HealthCheckId }), timeoutOptions())),
  );
  const overridden = responses
    .map(({ HealthCheck: check }) => check?.HealthCheckConfig)
    .filter((config) => config?.Inverted || config?.Disabled);
  if (overridden.length === 0)
    return { subject, verdict: 'ok', detail: 'the region receives traffic while it is healthy' };
  const [problem, options] = overridden.some((config) => config?.Disabled)
    ? ["routing ignores the region's health because these health checks are disabled", '--no-disabled --no-inverted']
    : ['traffic is routed away because these health checks are inverted', '--no-inverted'];
  const names = overridden.map((config) => config?.FullyQualifiedDomainName).sort();
  const detail = `${problem}: ${names.join(', ')}`;
  // `update_checks` is a shell function from the runbook. It finds the edge stack's health checks by these variables.
  const variables = `R=${stack.region} ACCOUNTS=${environment.accountsName} TOKENS=${environment.tokensName}`;
  const command =
    stack.layer === 'edge'
      ? `${variables}; update_checks ${options} (see docs/runbook.md)`
      : `aws route53 update-health-check --health-check-id ${healthCheckIds[0]} ${options}`;
  const remedy = `once the region is healthy: ${command}`;
  return { subject, verdict: 'fault', detail, remedy };
}

function findingSubject({ layer, region }: AssembledStack): string {
  return `${layer === 'sync' ? 'Sync health check' : 'health checks'} ${region}`;
}
