/**
 * Reads the doc comments of a zod schema's fields from its source. Editors show these comments to the author of an
 * environment, which they would not do for `.describe()`.
 */

import { parse } from '@babel/parser';

/** The parts of a syntax tree node that this module reads. */
interface SyntaxNode {
  readonly type?: string;
  readonly name?: string;
  readonly key?: SyntaxNode;
  readonly value?: unknown;
  readonly object?: SyntaxNode;
  readonly leadingComments?: readonly { readonly value: string }[];
}

/**
 * Follows the top-level constants that the schema is built from, which must have unique names across the sources.
 * @returns each comment on one line, keyed by a path such as `regions.zones.id`. The alternatives of a union can share
 * a path, so each path has a list.
 */
export function fieldComments(sources: readonly string[], schemaName: string): ReadonlyMap<string, readonly string[]> {
  const constants = new Map(sources.flatMap(constantsOf));
  const comments = new Map<string, readonly string[]>();

  function record(field: string, found: readonly { readonly value: string }[]): void {
    const docComments = found.filter(({ value }) => value.startsWith('*'));
    const texts = docComments.map(({ value }) => value.replaceAll(/(^|\s*\n\s*)\*/g, '').trim());
    comments.set(field, [...(comments.get(field) ?? []), ...texts]);
  }

  function visit(node: unknown, path: readonly string[]): void {
    if (typeof node !== 'object' || node === null) return;
    const { type, name = '', key, value, object, leadingComments = [] }: SyntaxNode = node;
    if (type === 'Identifier') visit(constants.get(name), path);
    else if (type === 'MemberExpression') visit(object, path);
    else if (type === 'ObjectProperty') {
      const field = [...path, key?.name ?? ''];
      record(field.join('.'), leadingComments);
      visit(value, field);
    } else if (type !== 'ArrowFunctionExpression') for (const child of Object.values(node)) visit(child, path);
  }

  visit(constants.get(schemaName), []);
  return comments;
}

function constantsOf(source: string): readonly (readonly [string, unknown])[] {
  const { program } = parse(source, { sourceType: 'module', plugins: ['typescript'] });
  return program.body
    .map((statement) => (statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement))
    .flatMap((statement) => (statement?.type === 'VariableDeclaration' ? statement.declarations : []))
    .flatMap(({ id, init }) => (id.type === 'Identifier' ? [[id.name, init] as const] : []));
}
