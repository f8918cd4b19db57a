/** Renders zod schemas as Markdown tables of their fields, allowed values, defaults and descriptions. */

import * as z from 'zod';
import { anchorOf } from '../../lib/monitoring/runbook.ts';

/** A `BOX_` setting's command-line option, which also holds its description. */
interface Option {
  readonly flags: string;
  readonly help: string;
  readonly defaultValue?: string | false;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

interface SettingRow {
  readonly program: string;
  readonly label: string;
  /** The description, the allowed values and the default. */
  readonly cells: readonly string[];
  /** Equal for settings that differ only in their program's prefix. */
  readonly key: string;
}

/**
 * Renders a section for each program, and then one for the settings that several programs define alike.
 * @param schemas by program. The names of its settings start with the program's name, as in `LOG_ROUTER_`.
 * @param configFiles by program. Such a program gets a link to its file instead of a section.
 * @throws if a setting of any program has no description.
 */
export function settingsSections(
  schemas: Readonly<Record<string, z.ZodObject>>,
  options: Readonly<Record<string, Option>> = {},
  configFiles: Readonly<Record<string, string>> = {},
): string {
  const rows = Object.entries(schemas).flatMap(([program, schema]) => settingRows(program, schema, options));
  const groups = [...Map.groupBy(rows, ({ key }) => key).values()];
  const shared = groups.filter((group) => group.length > 1);
  const listedPrograms = Object.keys(schemas).filter((program) => !(program in configFiles));
  const sections = listedPrograms.map((program) => {
    const ofProgram = groups.filter((group) => group.some((row) => row.program === program));
    const own = ofProgram.filter((group) => !shared.includes(group));
    const link = own.length < ofProgram.length ? 'It also reads [shared settings](#shared-settings).\n\n' : '';
    return `## ${program}\n\n${link}${settingsTable(own)}`;
  });
  sections.push(`## Shared settings\n\n${settingsTable(shared)}`);
  const links = Object.entries(configFiles).map(([program, file]) => `- [${program}](../../${file})`);
  if (links.length > 0)
    sections.push(
      `## Other programs\n\nEach program's \`config.ts\` describes its remaining settings:\n\n${links.join('\n')}`,
    );
  return sections.join('\n\n');
}

/** Each group becomes one row, which has the full name of each setting, so that a search finds it. */
function settingsTable(groups: readonly (readonly SettingRow[])[]): string {
  const rows = groups.map((group) => [group.map(({ label }) => label).join(', '), ...(group[0]?.cells ?? [])]);
  return table(['setting', 'description', 'allowed', 'default'], rows);
}

function settingRows(program: string, schema: z.ZodObject, options: Readonly<Record<string, Option>>): SettingRow[] {
  return Object.entries<z.ZodType>(schema.shape).map(([name, setting]) => {
    const option = options[name];
    const description = option?.help ?? setting.description ?? withoutOptional(setting).description;
    if (description === undefined) throw new Error(`${name} has no description: add .describe() to its schema`);
    const label = option === undefined ? `\`${name}\`` : `\`${name}\`, \`${option.flags}\``;
    const cells = [description, allowedValues(name, setting), settingDefault(setting, option)];
    return { program, label, cells, key: JSON.stringify([name.slice(program.length), ...cells]) };
  });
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
    const section = paths.getOrInsert(value, path);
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
