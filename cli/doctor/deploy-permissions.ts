/**
 * `picl-idp doctor` check that compares the CloudFormation execution role's permissions with the IAM actions that the
 * resource type schemas list.
 */

import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { readAttachedPolicies, readPolicy } from '../account-setup/iam.ts';
import { matches, type Statement } from '../account-setup/policy-document.ts';
import { resourcesOf } from '../topology/assembly.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

const SUBJECT = 'rights of CloudFormation';

export const deployPermissionsCheck: Check = {
  name: SUBJECT,
  async run({ stacks }) {
    const [firstStack] = stacks.filter(({ executionRoleArn }) => executionRoleArn !== undefined);
    if (firstStack?.executionRoleArn === undefined) return [];
    const role = firstStack.executionRoleArn;
    const types = [...new Set(resourcesOf(stacks).map(({ resource }) => resource.Type))].sort();
    return checkEach([role], {
      subject: () => SUBJECT,
      find: () => checkPermissions(role, { region: firstStack.region, types }),
    });
  },
};

/** The schemas list more actions than a deploy needs, so a missing action is inconclusive rather than a failure. */
async function checkPermissions(
  role: string,
  { region, types }: { readonly region: string; readonly types: readonly string[] },
): Promise<Finding> {
  const policies = await Promise.all((await readAttachedPolicies(role)).map(readPolicy));
  const statements = policies.flatMap((policy) => policy ?? []).filter(({ Sid = '' }) => !Sid.endsWith('Boundary'));
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  return withClient(new CloudFormationClient({ region }), async (client): Promise<Finding> => {
    const denied: string[] = [];
    // Sequential, to avoid API throttling.
    for (const type of types) {
      const actions = (await readHandlerActions(client, type)).filter((action) => !isAllowed(statements, action));
      if (actions.length > 0) denied.push(`${type} (${actions.join(', ')})`);
    }
    if (denied.length === 0)
      return { subject: SUBJECT, verdict: 'ok', detail: `sufficient for ${types.length} resource types` };
    const detail = `the execution role lacks permissions that may be needed for ${denied.join(', ')}`;
    return { subject: SUBJECT, verdict: 'cannot-tell', detail };
  });
}

/** Returns the IAM actions that the resource type's create, read, update and delete handlers declare. */
async function readHandlerActions(client: CloudFormationClient, TypeName: string): Promise<readonly string[]> {
  const { DescribeTypeCommand } = (await import('@aws-sdk/client-cloudformation')).default;
  const { Schema: schema = '{}' } = await client.send(
    new DescribeTypeCommand({ Type: 'RESOURCE', TypeName }),
    timeoutOptions(),
  );
  const { handlers = {} }: { handlers?: Record<string, { permissions?: string[] }> } = JSON.parse(schema);
  return [...new Set(Object.values(handlers).flatMap(({ permissions = [] }) => permissions))].sort();
}

/** Whether the statements allow the action. Resources and conditions are ignored, as is the boundary's requirement. */
function isAllowed(statements: readonly Statement[], action: string): boolean {
  const effects = statements.filter(({ Action }) => matches(Action, action)).map(({ Effect: effect }) => effect);
  return effects.includes('Allow') && !effects.includes('Deny');
}
