/** Renders an environment as a commented TypeScript file, formatted as Biome would. */

import type { Environment } from '../../regions/schema.ts';

export const LINE_WIDTH = 120;

/** The comment above a field, by its path. */
const COMMENTS: Readonly<Record<string, string>> = {
  regions: "The first region is the primary. Once deployed, never change a network, or a zone's id or slot.",
  signUp: "To let anyone sign up, use 'open' and remove `signUpAllow`.",
  signUpAllow: 'The addresses and domains that may sign up. Other users need `npx picl-idp accounts invite`.',
  operatorsMailbox: 'Receives alarms and budget notifications.',
  budgetDollarsAMonth: 'AWS sends an email at 80% of the budget. `npx picl-idp cost` shows the estimate.',
  imagesAccount: "The account that bakes the project's AMIs, and shares them with this one.",
  keepsData: 'Data is backed up, and outlives its stacks. `backups` adds copies in a second account and key escrow.',
  'security.trail': "'create' adds a CloudTrail trail. 'existing' relies on the account's or the organization's.",
  'security.roles': 'No other principal can read the secrets, so list every role that deploys, including that of CI.',
  'shape.oneMachine.users':
    'Further users cannot sync. Before raising it, check the volume with `npx picl-idp cost --users`.',
  'shape.twoRegions': 'Despite its name, this also configures a single region. Instance counts are per region.',
  'shape.twoRegions.ring': 'The Cassandra nodes. Has no effect without `ringNodes`.',
  'shape.twoRegions.sync':
    'Sync storage. Sizes are per node. The budget is for all nodes, and is added to that of the environment.',
};

export function environmentSource(
  { kind: _, ...environment }: Environment,
  exportName: string,
  isInClone: boolean,
): string {
  const typeModule = isInClone ? './schema.ts' : 'picl-idp/cdk';
  return `/** The ${environment.name} environment. After a change, run \`npx picl-idp snapshots\`. */

import type { EnvironmentConfig } from '${typeModule}';

${render(environment, `export const ${exportName} = `, '')} as const satisfies EnvironmentConfig;
`;
}

/** @param prefix the start of the first line: its indentation, and the key if there is one. */
function render(value: unknown, prefix: string, path: string): string {
  // No answer can contain a quote.
  if (typeof value === 'string') return `${prefix}'${value}'`;
  if (typeof value !== 'object' || value === null) return prefix + String(value);
  const isList = Array.isArray(value);
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  const indent = /^ */.exec(prefix)?.[0] ?? '';
  const items = entries.map(([key, item]) => {
    const itemPath = path === '' ? key : `${path}.${key}`;
    const comment = COMMENTS[itemPath] ? `${indent}  // ${COMMENTS[itemPath]}\n` : '';
    return comment + render(item, isList ? `${indent}  ` : `${indent}  ${key}: `, itemPath);
  });
  const joined = items.map((item) => item.trim()).join(', ');
  const oneLine = isList ? `${prefix}[${joined}]` : `${prefix}{ ${joined} }`;
  const objectCount = entries.filter(([, item]) => typeof item === 'object').length;
  const isFlat = objectCount <= (isList ? 1 : 0) && !joined.includes('\n');
  if (isFlat && oneLine.length < LINE_WIDTH) return oneLine;
  return `${prefix}${isList ? '[' : '{'}\n${items.join(',\n')},\n${indent}${isList ? ']' : '}'}`;
}
