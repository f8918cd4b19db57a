/**
 * Parses an EC2 user data script into the service (role) that the script starts and the settings files that it writes.
 */

import { asArray, asObject, parseGetAtt, type TemplateValue } from './assembly.ts';

export interface UserData {
  /** The service that the script starts, for example `webhead`. A load generator has none. */
  readonly role: string | undefined;
  /** The systemd units that the script starts. */
  readonly units: readonly string[];
  /** Settings by file name in /etc/picl-idp, without `.env`. */
  readonly files: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

const HEREDOC_START = /^cat > \/etc\/picl-idp\/([a-z-]+)\.env <<'END'$/;
const START_SERVICE = /^systemctl enable --now (picl-idp-([a-z-]+)\.service)$/;
const START_SIDECARS = /^systemctl enable --now --no-block ((?: ?picl-idp-[a-z-]+\.(?:service|timer))+)$/;

/**
 * Extracts the script from a launch template, which stores a list of lines.
 * Cross-stack values are written as `<STACK:OUTPUT>`, and the values of SSM parameters as `<LOGICAL-ID>`.
 * @returns undefined if the script contains any other intrinsic function.
 */
export function extractScript(userData: TemplateValue | undefined): string | undefined {
  const { 'Fn::Base64': encoded } = asObject(userData);
  return textOf(encoded);
}

function textOf(value: TemplateValue | undefined): string | undefined {
  if (typeof value === 'string') return value;
  const { 'Fn::Join': join, 'Fn::ImportValue': imported, 'Fn::GetStackOutput': output } = asObject(value);
  if (typeof imported === 'string') return `<${imported}>`;
  if (output !== undefined) return `<${asObject(output)['StackName']}:${asObject(output)['OutputName']}>`;
  const [id, attribute] = parseGetAtt(asObject(value)['Fn::GetAtt']);
  if (attribute === 'Value') return `<${id}>`;
  const [separator, joinedValues] = asArray(join);
  const texts = asArray(joinedValues).map(textOf);
  return typeof separator === 'string' && texts.length > 0 && !texts.includes(undefined)
    ? texts.join(separator)
    : undefined;
}

/** @throws RangeError for a line that neither writes a setting nor starts a unit. */
export function readUserData(text: string): UserData {
  const files: Record<string, Record<string, string>> = {};
  const commands: string[] = [];
  let currentFile: Record<string, string> | undefined;
  for (const line of text.trimEnd().split('\n')) {
    const file = HEREDOC_START.exec(line)?.[1];
    if (currentFile !== undefined) {
      if (line === 'END') currentFile = undefined;
      else readSetting(line, currentFile);
    } else if (file !== undefined) {
      currentFile = {};
      files[file] = currentFile;
    } else if (!line.startsWith('#') && line !== 'set -eu') commands.push(line);
  }
  if (currentFile !== undefined) throw new RangeError('user data has an unterminated heredoc');
  return { ...parseStartCommands(commands), files };
}

function parseStartCommands(lines: readonly string[]): Pick<UserData, 'role' | 'units'> {
  const units: string[] = [];
  const roles: (string | undefined)[] = [];
  for (const line of lines) {
    const [, unit, role] = START_SERVICE.exec(line) ?? [];
    const [, sidecars] = START_SIDECARS.exec(line) ?? [];
    if (unit !== undefined) {
      units.push(unit);
      roles.push(role);
    } else if (sidecars !== undefined) units.push(...sidecars.split(' '));
    else throw new RangeError(`user data: got "${line}", allowed: settings files and one role`);
  }
  if (roles.length > 1) throw new RangeError('user data enables several roles');
  return { role: roles[0], units };
}

function readSetting(line: string, settings: Record<string, string>): void {
  const [, name, value] = /^([A-Z][A-Z0-9_]*)=(.*)$/.exec(line) ?? [];
  if (name === undefined || value === undefined) throw new RangeError(`user data: got "${line}", allowed: NAME=value`);
  if (name in settings) throw new RangeError(`user data: ${name} is set twice`);
  settings[name] = value.replace(/^'(.*)'$/, '$1');
}
