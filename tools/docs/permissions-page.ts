/** Generates docs/permissions.md from the IAM roles and resource-based policies in the templates. */

import type { AssembledStack } from '../../cli/assembly.ts';
import type { Topology } from '../../cli/topology/model.ts';
import { operatorText, resourceTitle, roleTitle } from '../../cli/topology/policy-labels.ts';
import { readableText } from '../../cli/topology/readable.ts';
import { type IamRole, readResourcePolicies, readRoles, type Statement } from '../../cli/topology/roles.ts';

interface Row {
  readonly who: string;
  readonly actions: string;
  readonly resources: string;
  readonly conditions: string;
}

/** Instance roles come first, in request order. All others follow alphabetically. */
const ORDER = [
  'webhead',
  'keysigner',
  'dbwriter',
  'tokenserver',
  'ring',
  'log-router',
  'generators',
  'mail sink',
  'box',
];

/** @param environments topologies by name. `releases` holds the stacks that belong to no environment. */
export function permissionsPage(environments: Readonly<Record<string, Topology>>): string {
  const roles = mergeSections(environments, (topology) =>
    readRoles(topology.stacks, topology.values).map((role) => ({
      title: roleTitle(role),
      lead: roleSummary(role),
      rows: role.statements.map((statement) => rowOf(statement, role.stack)),
    })),
  );
  const resources = mergeSections(environments, (topology) =>
    readResourcePolicies(topology.stacks, topology.values).map(({ stack, statements, ...place }) => ({
      title: resourceTitle(statements, { stack, attribute: 'Ref', ...place }),
      lead: '',
      rows: statements.map((statement) => rowOf(statement, stack)),
    })),
  );
  return [
    '# IAM permissions',
    '',
    'Generated from the templates by `npm run docs`. A test fails if this page is out of date. Each kind of instance has its own IAM role,',
    'which allows only what is listed here. ENV, REGION, ACCOUNT and ZONE (the DNS zone) are placeholders, and `ring-N` is any Cassandra node.',
    'The `only in` column is filled if a statement applies to only some of the environments that have the role.',
    '',
    '## Roles',
    '',
    ...roles.sort(byOrder).flatMap((section) => sectionLines(section, false)),
    '## Resource-based policies',
    '',
    'These policies are attached to the resource instead of the caller.',
    '',
    ...resources.sort(byOrder).flatMap((section) => sectionLines(section, true)),
  ].join('\n');
}

interface PermissionRow {
  readonly title: string;
  readonly lead: string;
  readonly rows: readonly Row[];
}

interface Section {
  readonly title: string;
  readonly lead: string;
  readonly environments: readonly string[];
  readonly rows: readonly (Row & { readonly environments: readonly string[] })[];
}

/** Merges sections with the same title across environments and regions, and deduplicates their rows. */
function mergeSections(
  environments: Readonly<Record<string, Topology>>,
  readSections: (topology: Topology) => readonly PermissionRow[],
): Section[] {
  const found = Object.entries(environments).flatMap(([environment, topology]) =>
    readSections(topology).map((one) => ({ environment, ...one })),
  );
  return [...Map.groupBy(found, ({ title }) => title)].map(([title, own]) => {
    const rows = own.flatMap(({ environment, rows: all }) => all.map((row) => ({ environment, row })));
    return {
      title,
      lead: own[0]?.lead ?? '',
      environments: [...new Set(own.map(({ environment }) => environment))],
      rows: [...Map.groupBy(rows, ({ row }) => JSON.stringify(row)).values()].flatMap((alike) => {
        const [first] = alike;
        return first === undefined
          ? []
          : [{ ...first.row, environments: [...new Set(alike.map(({ environment }) => environment))] }];
      }),
    };
  });
}

function sectionLines({ title, lead, environments, rows }: Section, hasPrincipals: boolean): readonly string[] {
  const isSame = (own: readonly string[]) => own.length === environments.length;
  const lines = rows.map(({ who, actions, resources, conditions, environments: own }) => {
    const cells = [...(hasPrincipals ? [who] : []), actions, resources, conditions, isSame(own) ? '' : own.join(', ')];
    return `| ${cells.join(' | ')} |`;
  });
  const heads = [...(hasPrincipals ? ['principal'] : []), 'actions', 'resources', 'conditions', 'only in'];
  const about = [lead, `In ${environments.join(', ')}.`].filter((text) => text !== '').join(' ');
  if (lines.length === 0) return [`### ${title}`, '', about, ''];
  return [
    `### ${title}`,
    '',
    about,
    '',
    `| ${heads.join(' | ')} |`,
    `|${heads.map(() => '---|').join('')}`,
    ...lines,
    '',
  ];
}

function roleSummary({ trusted, managedPolicies, statements }: IamRole): string {
  const trustedPrincipals = [...new Set(trusted.flatMap(({ principals }) => principals))]
    .map((one) => `\`${one}\``)
    .join(', ');
  const managed = managedPolicies.map((arn) => `\`${arn.split('/').at(-1)}\``).join(', ');
  return [
    `Assumed by ${trustedPrincipals}.`,
    managed === '' ? '' : `AWS managed policies: ${managed}.`,
    managed === '' && statements.length === 0 ? 'It has no permissions.' : '',
  ]
    .filter((text) => text !== '')
    .join(' ');
}

function rowOf({ effect, principals, actions, resources, conditions }: Statement, stack: AssembledStack): Row {
  const code = (texts: readonly string[]) =>
    [...new Set(texts.map((text) => `\`${readableText(text, stack)}\``))].join('<br>');
  return {
    who: code(principals),
    actions: `${effect === 'Deny' ? '**must not** ' : ''}${code(actions)}`,
    resources: code(resources),
    conditions: conditions
      .map(({ operator, key, values }) => `\`${key}\` ${operatorText(operator)} ${code(values)}`)
      .join('<br>and '),
  };
}

function byOrder(left: Section, right: Section): number {
  const place = ({ title }: Section) => {
    const found = ORDER.findIndex((word) => title.startsWith(word));
    return found < 0 ? ORDER.length : found;
  };
  return place(left) - place(right) || (left.title < right.title ? -1 : 1);
}
