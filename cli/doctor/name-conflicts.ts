/**
 * `picl-idp doctor` check for foreign stacks and resources, which have a name that the templates use but were not
 * created by this app.
 * A foreign resource would make the deploy fail. A foreign stack would be overwritten.
 */

import { using } from '../../app/cli/aws.ts';
import { type AssembledStack, resourcesOf } from '../assembly.ts';
import { physicalIds } from '../deployed-stack.ts';
import { type Check, checkEach, type Finding, inconclusive, regionsOf } from './finding.ts';
import { NAME_LOOKUPS } from './name-lookups.ts';

const RENAME = 'delete it if nothing uses it; otherwise give the environment another name or account';

export const nameConflictsCheck: Check = {
  name: 'name conflicts',
  async run({ stacks: own, releaseStacks = [] }) {
    const stacks = [...own, ...releaseStacks];
    return checkEach(regionsOf(stacks), {
      subject: subjectOf,
      find: (region) =>
        findInRegion(
          region,
          stacks.filter((stack) => stack.region === region),
        ),
    });
  },
};

async function findInRegion(region: string, stacks: readonly AssembledStack[]): Promise<readonly Finding[]> {
  const { CloudFormationClient } = (await import('@aws-sdk/client-cloudformation')).default;
  const findings: Finding[] = [];
  // Check one stack at a time to avoid API throttling.
  for (const stack of stacks) {
    const ids = await using(new CloudFormationClient({ region }), (client) => physicalIds(client, stack.name));
    findings.push(...findForeignStack(stack, ids), ...(await findForeignResources(stack, ids)));
  }
  return findings.length > 0 ? findings : [{ subject: subjectOf(region), verdict: 'ok', detail: 'none found' }];
}

function findForeignStack(stack: AssembledStack, ids: ReadonlyMap<string, string>): readonly Finding[] {
  // A deployed stack is foreign if it shares no logical id with the template.
  if (ids.size === 0 || [...ids.keys()].some((id) => id in stack.template.Resources)) return [];
  const detail = `the stack ${stack.name} exists and has none of our resources: a deploy would delete the ${ids.size} that it has`;
  const remedy =
    stack.environment === undefined ? 'delete it if nothing uses it; otherwise use another account' : RENAME;
  return [{ subject: subjectOf(stack.region), verdict: 'fault', detail, remedy }];
}

async function findForeignResources(
  stack: AssembledStack,
  ids: ReadonlyMap<string, string>,
): Promise<readonly Finding[]> {
  const { region } = stack;
  const subject = subjectOf(region);
  const findings: Finding[] = [];
  for (const { id, resource } of resourcesOf([stack])) {
    const { Type: type, Properties: properties = {} } = resource;
    const lookup = NAME_LOOKUPS[type];
    const name = lookup && properties[lookup.property];
    // Skip a resource that the stack already owns. Its physical id is then the name itself, or an ARN or URL that
    // contains the name.
    if (lookup === undefined || typeof name !== 'string' || ids.get(id)?.includes(name) === true) continue;
    try {
      if (!(await lookup.exists({ region, name, properties }))) continue;
      const detail = `the ${lookup.kind} ${name} exists and does not belong to ${stack.name}, whose deploy would fail`;
      findings.push({ subject, verdict: 'fault', detail, remedy: lookup.remedy ?? RENAME });
    } catch (error) {
      findings.push(inconclusive(`${subject}: ${lookup.kind} ${name}`, error));
    }
  }
  return findings;
}

function subjectOf(region: string): string {
  return `name conflicts ${region}`;
}
