/**
 * `picl-idp doctor` check for foreign stacks and resources, which have a name that the templates use but were not
 * created by this app.
 * A foreign resource would make the deploy fail. A foreign stack would be overwritten.
 */

import { withClient } from '../../app/platform/aws/aws.ts';
import { physicalIds } from '../aws/deployed-stack.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { type Check, checkEach, type Finding, inconclusive, regionsOf } from './finding.ts';
import { NAME_LOOKUPS } from './name-lookups.ts';

const DEFAULT_REMEDY = 'delete it if nothing uses it; otherwise give the environment another name or account';
const FOREIGN_STACK = 'exists and has none of our resources';

export const nameConflictsCheck: Check = {
  name: 'name conflicts',
  async run({ stacks: environmentStacks, releaseStacks = [] }) {
    const stacks = [...environmentStacks, ...releaseStacks];
    return checkEach(regionsOf(stacks), {
      subject: findingSubject,
      find: (region) =>
        findConflictsInRegion(
          region,
          stacks.filter((stack) => stack.region === region),
        ),
    });
  },
};

export function isForeignStack({ detail }: Finding): boolean {
  return detail.includes(FOREIGN_STACK);
}

async function findConflictsInRegion(region: string, stacks: readonly AssembledStack[]): Promise<readonly Finding[]> {
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  const findings: Finding[] = [];
  // Check one stack at a time to avoid API throttling.
  for (const stack of stacks) {
    const deployedIds = await withClient(new CloudFormationClient({ region }), (client) =>
      physicalIds(client, stack.name),
    );
    findings.push(...findForeignStack(stack, deployedIds), ...(await findForeignResources(stack, deployedIds)));
  }
  return findings.length > 0 ? findings : [{ subject: findingSubject(region), verdict: 'ok', detail: 'none found' }];
}

function findForeignStack(stack: AssembledStack, deployedIds: ReadonlyMap<string, string>): readonly Finding[] {
  // A deployed stack is foreign if it shares no logical id with the template.
  if (deployedIds.size === 0 || [...deployedIds.keys()].some((id) => id in stack.template.Resources)) return [];
  const detail = `the stack ${stack.name} ${FOREIGN_STACK}: a deploy would delete the ${deployedIds.size} that it has`;
  const remedy =
    stack.environment === undefined ? 'delete it if nothing uses it; otherwise use another account' : DEFAULT_REMEDY;
  return [{ subject: findingSubject(stack.region), verdict: 'fault', detail, remedy }];
}

async function findForeignResources(
  stack: AssembledStack,
  deployedIds: ReadonlyMap<string, string>,
): Promise<readonly Finding[]> {
  const { region } = stack;
  const subject = findingSubject(region);
  const findings: Finding[] = [];
  for (const { id, resource } of resourcesOf([stack])) {
    const { Type: type, Properties: properties = {} } = resource;
    const lookup = NAME_LOOKUPS[type];
    const name = lookup && properties[lookup.property];
    // Skip a resource that the stack already owns. Its physical id is then the name itself, or an ARN or URL that
    // contains the name.
    if (lookup === undefined || typeof name !== 'string' || deployedIds.get(id)?.includes(name) === true) continue;
    try {
      if (!(await lookup.exists({ region, name, properties }))) continue;
      const detail = `the ${lookup.kind} ${name} exists and does not belong to ${stack.name}, whose deploy would fail`;
      findings.push({ subject, verdict: 'fault', detail, remedy: lookup.remedy ?? DEFAULT_REMEDY });
    } catch (error) {
      findings.push(inconclusive(`${subject}: ${lookup.kind} ${name}`, error));
    }
  }
  return findings;
}

function findingSubject(region: string): string {
  return `name conflicts ${region}`;
}
