/** Renders user data: a short shell script that writes an instance's settings and starts its service. */

import { Fn, Token, Tokenization } from 'aws-cdk-lib';
import { CfnParameter } from 'aws-cdk-lib/aws-ssm';
import type { Construct } from 'constructs';
import { type ServerRole, unitOf } from '../model/server-role.ts';

export type Settings = Readonly<Record<string, string>>;

/** A settings file in /etc/picl-idp. */
export interface SettingsFile {
  /** For example `webhead`: the file is `webhead.env`. */
  readonly name: string;
  readonly settings: Settings;
}

export interface UserDataOptions {
  readonly role: ServerRole;
  /** Settings files for the role's unit and its dependencies. They contain no secrets. */
  readonly files: readonly SettingsFile[];
  /** The systemd timers to start. @default - none */
  readonly timers?: readonly string[];
}

/** User data options for a specific image and region. */
interface ResolvedUserDataOptions extends UserDataOptions {
  /** Extra units to start without blocking the role's unit. @default - none */
  readonly beside?: readonly string[];
  /** Written to the role's settings file as AWS_REGION. */
  readonly regionName: string;
}

/** A value that needs no quotes in a shell's here-document or systemd's EnvironmentFile. */
const PLAIN_VALUE = /^[\w@%+=:,./?*~-]*$/;
/** A JSON array of printable characters. systemd reads it verbatim in single quotes, provided that it has no \ or '. */
const LIST_VALUE = /^\[[ -&(-[\]-~]*\]$/;

/**
 * Returns the script that an instance runs at first boot.
 * @throws RangeError if a setting's value cannot be written safely to a settings file.
 */
export function userData({ role, files, beside: extraUnits = [], regionName }: ResolvedUserDataOptions): string {
  const lines = files.flatMap(({ name, settings }) => [
    `cat > /etc/picl-idp/${name}.env <<'END'`,
    ...(name === role ? [settingLine('AWS_REGION', regionName)] : []),
    ...Object.entries(settings).map(([setting, value]) => settingLine(setting, value)),
    'END',
  ]);
  const startExtraUnits = extraUnits.length === 0 ? [] : [`systemctl enable --now --no-block ${extraUnits.join(' ')}`];
  return [
    '#!/bin/sh',
    'set -eu',
    ...lines,
    ...startExtraUnits,
    ...(role === 'generator' ? [] : [`systemctl enable --now ${unitOf(role)}`]),
    '',
  ].join('\n');
}

/** Encodes user data for a launch template. The template lists the lines separately, so that diffs are readable. */
export function encodedUserData(options: ResolvedUserDataOptions): string {
  // `Fn.join` would merge the literals back into one string.
  return Fn.base64(Token.asString({ 'Fn::Join': ['\n', userData(options).split('\n')] }));
}

/**
 * Makes another region's output usable in a setting, because `Fn::GetStackOutput` is not supported inside `Fn::Base64`.
 * Resources: an SSM parameter that holds the value.
 */
export function fromOtherRegion(scope: Construct, id: string, value: string): string {
  return new CfnParameter(scope, id, { type: 'String', value }).attrValue;
}

function settingLine(setting: string, value: string): string {
  if (PLAIN_VALUE.test(withoutTokens(value))) return `${setting}=${value}`;
  if (LIST_VALUE.test(value)) return `${setting}='${value}'`;
  throw new RangeError(`${setting}: got "${value}", allowed: letters, digits and _@%+=:,./?*~-, or a list as JSON`);
}

/** Replaces each deploy-time token, such as an IP address or a host name, so that the rest can be validated. */
function withoutTokens(value: string): string {
  const fragments = Tokenization.reverseString(value).mapTokens({ mapToken: () => 'token' });
  return fragments.join({ join: (left = '', right = '') => `${left}${right}` });
}

/** Converts setting values to strings for use as environment variables. */
export function textSettings(settings: Readonly<Record<string, string | number | boolean>>): Settings {
  return Object.fromEntries(Object.entries(settings).map(([setting, value]) => [setting, String(value)]));
}

/**
 * Converts a program's settings to strings and validates them.
 * @param parseConfig the program's configuration parser.
 * @throws ConfigError that lists every invalid setting.
 */
export function checkedSettings(
  parseConfig: (settings: Settings) => unknown,
  values: Readonly<Record<string, string | number | boolean>>,
): Settings {
  const settings = textSettings(values);
  parseConfig(Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, withoutTokens(value)])));
  return settings;
}
