/** Renders zod schemas as Markdown tables of their fields, allowed values, defaults and descriptions. */

import * as z from 'zod';
import { anchorOf } from '../../lib/monitoring/runbook.ts';

/** A `BOX_` setting's command-line option, which also holds its description. */
interface Option {
  readonly flags: string;
  readonly help: string;
  readonly defaultValue?: string | false;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

/** @throws if a setting has no description. */
export function settingsTable(schema: z.ZodObject, options: Readonly<Record<string, Option>> = {}): string {
  const rows = Object.entries<z.ZodType>(schema.shape).map(([name, setting]) => {
    const option = options[name];
    const description = option?.help ?? setting.description ?? withoutOptional(setting).description;
    if (description === undefined) throw new Error(`${name} has no description: add .describe() to its schema`);
    const label = option === undefined ? `\`${name}\`` : `\`${name}\`, \`${option.flags}\``;
    return [label, description, allowedValues(name, setting), settingDefault(setting, option)];
  });
  return table(['setting', 'description', 'allowed', 'default'], rows);
}

function settingDefault(setting: z.ZodType, option: Option | undefined): string {
  const { success, data } = setting.safeParse(undefined);
  if (success) return data === undefined || String(data) === '' ? '' : `\`${data}\``;
  return option === undefined ? 'required' : `\`${option.defaultValue}\`; required as a variable`;
}

/**
 * Renders a section for the schema and for each object in it. An object that several fields share has one section.
 * @param comments the result of `fieldComments`.
 * @throws if a field has no doc comment.
 */
export function fieldSections(root: z.ZodObject, comments: ReadonlyMap<string, readonly string[]>): string {
  const paths = new Map<z.ZodType, readonly string[]>([[root, []]]);

  function allowedCell(path: readonly string[], value: z.ZodType): string {
    if (value instanceof z.ZodArray) {
      const length = allowedValues(path.join('.'), value).replace(/^from /, '');
      return `a list of ${length}: ${allowedCell(path, value.element as z.ZodType)}`;
    }
    if (objectsOf(value).length === 0) return allowedValues(path.join('.'), value);
    const section = paths.get(value) ?? path;
    paths.set(value, section);
    return `[object](#${anchorOf(section.join('.'))})`;
  }

  function row(path: readonly string[], field: z.ZodType, alternative: number): readonly string[] {
    const name = path.join('.');
    const texts = comments.get(name) ?? [];
    const [description, defaultText] = (texts[alternative] ?? texts[0] ?? '').split(/\s*@default\s+(?:- )?/);
    if (!description) throw new Error(`${name} has no description: add a doc comment to the field`);
    const value = withoutOptional(field);
    return [
      `\`${path.at(-1)}\``,
      description,
      allowedCell(path, value),
      value === field ? 'required' : (defaultText ?? ''),
    ];
  }

  const sections: string[] = [];
  // The loop also visits the objects that `allowedCell` adds meanwhile.
  for (const [schema, path] of paths) {
    const tables = objectsOf(schema).map(({ shape }, alternative) => {
      const rows = Object.entries<z.ZodType>(shape).map(([key, field]) => row([...path, key], field, alternative));
      return table(['field', 'description', 'allowed', 'default'], rows);
    });
    sections.push(`## ${path.join('.') || 'Top level'}\n\n${tables.join('\n\nOr:\n\n')}`);
  }
  return sections.join('\n\n');
}

/** Returns the object, the objects of a union, or nothing. */
function objectsOf(schema: z.ZodType): readonly z.ZodObject[] {
  const alternatives = schema instanceof z.ZodUnion ? schema.options : [schema];
  return alternatives.filter((alternative) => alternative instanceof z.ZodObject);
}

function withoutOptional(schema: z.ZodType): z.ZodType {
  return schema instanceof z.ZodOptional ? (schema.unwrap() as z.ZodType) : schema;
}

/** Every schema's error message says what it allows, so the reference and the errors use the same words. */
function allowedValues(name: string, schema: z.ZodType): string {
  if (schema instanceof z.ZodLiteral) return `\`'${schema.value}'\``;
  const issues = [null, '<,>'].flatMap((invalid) => schema.safeParse(invalid).error?.issues ?? []);
  const allowed = issues.find(({ message }) => !message.startsWith('Invalid '))?.message;
  if (allowed === undefined) throw new Error(`${name} does not say what it allows: give its schema an error message`);
  // A JSON setting's message ends with what was wrong with our invalid value.
  return allowed.replace(/(?<=JSON.*) \(.*/, '');
}
