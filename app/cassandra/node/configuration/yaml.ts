/** Writes and reads the subset of YAML that our configuration files use. */

type YamlValue = string | number | boolean | readonly string[] | YamlMap | readonly YamlMap[];
export interface YamlMap {
  readonly [name: string]: YamlValue;
}

export interface YamlSection {
  /** Written above the section's settings. */
  readonly comment: string;
  readonly settings: YamlMap;
}

/** Strings that need no quotes in YAML. */
const PLAIN = /^[A-Za-z/][\w./-]*$/;
const RESERVED = /^(true|false|yes|no|on|off|null|y|n)$/i;
/** A number with a unit, such as `1500ms`. */
const QUANTITY = /^\d+(ms|s|m|h|d|KiB|MiB|GiB)(\/s)?$/;

/** Serializes the sections below a comment header. */
export function writeYaml(heading: readonly string[], sections: readonly YamlSection[]): string {
  const sectionLines = sections.map(({ comment, settings }) => [`# ${comment}`, ...mapLines(settings, '')]);
  return `${[heading.map((line) => `# ${line}`), ...sectionLines].map((lines) => lines.join('\n')).join('\n\n')}\n`;
}

function mapLines(map: YamlMap, indent: string): string[] {
  return Object.entries(map).flatMap(([name, value]) => settingLines(name, value, indent));
}

function settingLines(name: string, value: YamlValue, indent: string): string[] {
  if (typeof value !== 'object') return [`${indent}${name}: ${scalar(value)}`];
  if (!Array.isArray(value)) return [`${indent}${name}:`, ...mapLines(value as YamlMap, `${indent}  `)];
  const items = value as readonly (string | YamlMap)[];
  if (items.every((item) => typeof item === 'string')) return [`${indent}${name}: [${items.map(scalar).join(', ')}]`];
  return [`${indent}${name}:`, ...items.flatMap((item) => itemLines(item as YamlMap, `${indent}  `))];
}

function itemLines(item: YamlMap, indent: string): string[] {
  const [first = '', ...others] = mapLines(item, `${indent}  `);
  return [`${indent}- ${first.trimStart()}`, ...others];
}

function scalar(value: string | number | boolean): string {
  if (typeof value !== 'string') return String(value);
  return (PLAIN.test(value) && !RESERVED.test(value)) || QUANTITY.test(value) ? value : JSON.stringify(value);
}

/**
 * Returns each setting's raw value by its dotted path, for example `client_encryption_options.enabled`. The input is
 * `writeYaml` output, possibly edited by hand. An unrecognized line is appended to the previous setting.
 */
export function parseYamlSettings(text: string): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  const keyStack: { indent: number; name: string }[] = [];
  for (const line of text.split('\n')) {
    if (/^\s*(#|$)/.test(line)) continue;
    const [, indentation = '', name, value = ''] = /^(\s*(?:- )?)([\w.]+):\s*(.*)$/.exec(line) ?? [];
    if (name === undefined) {
      const previousPath = keyStack.map((key) => key.name).join('.');
      settings.set(previousPath, `${settings.get(previousPath) ?? ''} ${line.trim()}`.trim());
      continue;
    }
    while ((keyStack.at(-1)?.indent ?? -1) >= indentation.length) keyStack.pop();
    keyStack.push({ indent: indentation.length, name });
    const path = keyStack.map((key) => key.name).join('.');
    if (value !== '') settings.set(path, value.trim());
  }
  return settings;
}
