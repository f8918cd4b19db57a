/**
 * Validates the environment variables of a role (a service, such as the dbwriter) against its schema, and defines the
 * setting types that roles share.
 */

import { isIP, isIPv4 } from 'node:net';
import * as z from 'zod';
import { hasMistypedScheme, hasPastedPunctuation, isHostName, withoutBrackets } from './addresses.ts';
import { NOT_SHOWN, redact } from './redact.ts';
import { parseUserJson } from './user-json.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Some settings are missing, invalid or unknown. The message has one line per error. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  readonly faults: readonly string[];
  constructor(faults: readonly string[]) {
    super(`settings are wrong:\n${faults.map((message) => `  ${message}`).join('\n')}`);
    this.faults = faults;
  }
}

/** Settings whose values are omitted from error messages, so that a mistyped secret is not logged. */
const SENSITIVE_NAME = /_(SECRET|PASSWORD(?!_HISTORY_DAYS)|KEY|LOGIN|MYSQL_FILE)(_|$)/;

/** Settings that restrict access. An empty value gets a warning, because it may be an undefined shell variable. */
const RESTRICTING_NAME =
  /_(NEW_USERS|HAWK_SKEW_SECONDS|CORS_ORIGIN|CONDITIONS_URL|HTTPS|SMTP_TLS|TLS_CERTIFICATE_FILE)$/;

const TYPO_DISTANCE_MAX = 3;

/**
 * Reads a role's settings from environment variables.
 * @param prefix for example `DBWRITER_`. Variables without this prefix are ignored.
 * @param suggestions the right name for each wrong one that operators are likely to guess.
 * @returns a frozen object keyed by variable name.
 * @throws ConfigError that lists every invalid variable with its received and allowed values.
 */
export function readConfig<Settings extends z.ZodType>(
  prefix: string,
  settings: Settings,
  environment: Environment,
  suggestions: Readonly<Record<string, string>> = {},
): Readonly<z.infer<Settings>> {
  const prefixed = Object.entries(environment).filter(
    ([name, value]) =>
      name.startsWith(prefix) && value !== undefined && (value !== '' || statesSignUpPolicy(name, environment)),
  );
  const knownNames = settingNames(settings);
  for (const name of knownNames) {
    if (environment[name] === '' && RESTRICTING_NAME.test(name))
      process.emitWarning(`${name} is empty, so its default applies. Give it a value, or unset it`);
  }
  // Report unknown names separately, so that a typo does not suppress the cross-field checks.
  const unknownNames = prefixed.map(([name]) => name).filter((name) => !knownNames.includes(name));
  const values = Object.fromEntries(prefixed.filter(([name]) => knownNames.includes(name)));
  const parsed = settings.safeParse(values);
  if (parsed.success && unknownNames.length === 0)
    return Object.freeze(parsed.data as object) as Readonly<z.infer<Settings>>;
  const issues = parsed.success ? [] : parsed.error.issues;
  throw new ConfigError([
    ...issues.map((issue) => formatIssue(issue, values)),
    ...unknownNames.map((name) => formatUnknownSetting(name, suggestions[name] ?? nearestName(name, knownNames))),
  ]);
}

/** An empty sign-up setting would open the server to anyone, so it counts as unset only if the other one is set. */
function statesSignUpPolicy(name: string, environment: Environment): boolean {
  const [, policy] = /^(.*_SIGN_UP)(?:_ALLOW)?$/.exec(name) ?? [];
  return policy !== undefined && !environment[policy] && !environment[`${policy}_ALLOW`];
}

function formatIssue(issue: z.core.$ZodIssue, values: Readonly<Record<string, string | undefined>>): string {
  const name = String(issue.path[0] ?? 'settings');
  const value = values[name];
  if (issue.code === 'custom' && value === undefined) return `${name}: ${issue.message}`;
  const received =
    value === undefined
      ? 'is missing'
      : SENSITIVE_NAME.test(name) || redact(value) === NOT_SHOWN
        ? 'got a value that is not shown'
        : `got "${redact(value)}"`;
  const allowed = issue.message.replace(/^allowed: /, '');
  // The message of a list ends with its invalid entry, which is part of the value.
  const isRedacted = value !== undefined && redact(value) !== value;
  return `${name}: ${received}, allowed: ${isRedacted ? allowed.replace(/; ".*/s, '') : allowed}`;
}

function formatUnknownSetting(name: string, nearest: string | undefined): string {
  return `${name}: is no setting${nearest === undefined ? '' : `, did you mean ${nearest}?`}`;
}

function settingNames(settings: z.ZodType): string[] {
  return settings instanceof z.ZodObject ? Object.keys(settings.shape) : [];
}

function nearestName(name: string, knownNames: readonly string[]): string | undefined {
  const [nearest] = knownNames
    .map((candidate) => ({ candidate, distance: editDistance(name, candidate) }))
    .filter(({ distance }) => distance <= TYPO_DISTANCE_MAX)
    .sort((left, right) => left.distance - right.distance);
  return nearest?.candidate;
}

function editDistance(left: string, right: string): number {
  let row = Array.from({ length: right.length + 1 }, (_, index) => index);
  for (const [leftIndex, leftCharacter] of [...left].entries()) {
    const next = [leftIndex + 1];
    for (const [rightIndex, rightCharacter] of [...right].entries()) {
      const change = (row[rightIndex] ?? 0) + (leftCharacter === rightCharacter ? 0 : 1);
      next.push(Math.min(change, (row[rightIndex + 1] ?? 0) + 1, (next[rightIndex] ?? 0) + 1));
    }
    row = next;
  }
  return row[right.length] ?? 0;
}

/** A string setting validated by `accept`. `allowed` describes the valid values in error messages. */
export function text(allowed: string, accept: (value: string) => boolean) {
  return z.string({ error: allowed }).refine(accept, { error: allowed });
}

/** An integer setting with inclusive bounds. */
export function integerFrom(min: number, max: number) {
  const allowed = `a whole number from ${min} to ${max}`;
  return text(allowed, (value) => /^\d{1,15}$/.test(value) && Number(value) >= min && Number(value) <= max).transform(
    Number,
  );
}

/** A TCP port; 0 lets the system choose a free one. */
export const port = integerFrom(0, 65_535);

/** A TCP port other than 0, for ports that both sides must know. */
export const fixedPort = integerFrom(1, 65_535);

/** `true` or `false`. */
export const flag = text('true or false', (value) => value === 'true' || value === 'false').transform(
  (value) => value === 'true',
);

export function oneOf<const Values extends readonly [string, ...string[]]>(...values: Values) {
  return z.enum(values, { error: values.join(' or ') });
}

/** An IP address or host name to listen on or connect to. */
export const hostname = text('a host name or an address', (value) => isHostName(withoutBrackets(value))).transform(
  withoutBrackets,
);

export const ipv4 = text('an IPv4 address', isIPv4);

/** A list of IPv4 addresses without duplicates. */
export function addresses(max: number) {
  const allowed = `1 to ${max} different IPv4 addresses with commas between them`;
  return z
    .string({ error: allowed })
    .transform((value): readonly string[] => value.split(','))
    .refine((list) => list.length <= max && list.every(isIPv4) && new Set(list).size === list.length, {
      error: allowed,
    });
}

/** Whether the text is an IP address, with or without a prefix length that fits its family. */
function isAddressRange(range: string): boolean {
  const [, address = '', prefix = '0'] = /^([^/%]+)(?:\/(0|[1-9]\d{0,2}))?$/.exec(range) ?? [];
  const family = isIP(address);
  return family !== 0 && Number(prefix) <= (family === 4 ? 32 : 128);
}

const ADDRESS_RANGES_MAX = 256;
const ADDRESS_RANGES_DESCRIPTION = `1 to ${ADDRESS_RANGES_MAX} comma-separated IP addresses or CIDR ranges, such as 192.0.2.0/24,2001:db8::/32`;

/** A list of IPv4 and IPv6 ranges. Each entry is `ADDRESS/PREFIX` or a single `ADDRESS`. */
export const addressRanges = z
  .string({ error: ADDRESS_RANGES_DESCRIPTION })
  .transform((value): readonly string[] => value.split(',').map((range) => range.trim()))
  .check(({ value, issues }) => {
    const invalid = value.find((range) => !isAddressRange(range));
    if (invalid === undefined && value.length <= ADDRESS_RANGES_MAX) return;
    const detail = invalid === undefined ? '' : `; ${JSON.stringify(invalid)} is neither`;
    issues.push({ code: 'custom', input: value, message: `${ADDRESS_RANGES_DESCRIPTION}${detail}`, continue: true });
  });

/** User-entered JSON, normalized for piping into another schema. Syntax errors include the position. */
export const userJson = z.string().transform((value, { issues }) => {
  try {
    return JSON.stringify(parseUserJson(value));
  } catch (error) {
    issues.push({ code: 'custom', input: value, message: `JSON (${(error as Error).message})` });
    return z.NEVER;
  }
});

function urlSetting(allowed: string, normalize: (url: string) => string) {
  const isHttpUrl = (url: string) => /^https?:/i.test(url) && URL.canParse(url) && !/[?#@]|\/$/.test(url);
  return (
    z
      .string({ error: allowed })
      .trim()
      .overwrite(normalize)
      .refine(isHttpUrl, { error: allowed })
      .refine((url) => !isHttpUrl(url) || !hasPastedPunctuation(url), {
        error: 'a URL without quotes or punctuation around it',
      })
      .refine((url) => !isHttpUrl(url) || !hasMistypedScheme(url), {
        error: 'a URL with a single https:// or http:// before its host name',
      })
      // The URL parser drops or replaces these, but links and tokens would keep them.
      .refine((url) => !/[\\\p{Cc}\p{Cf}]/u.test(url), {
        error: 'a URL without backslashes or invisible characters',
      })
  );
}

/** An http or https URL with no query and no trailing slash. */
export const httpUrl = urlSetting('an http or https URL without a query or trailing slash', String);

/** Parses to an {@link httpUrl}. It tolerates the trailing slash that browsers add, and a scheme in capitals. */
export const pastedUrl = urlSetting('an http or https URL without a query', (url) =>
  url.replace(/^https?:/i, (scheme) => scheme.toLowerCase()).replace(/[\s/]+$/, ''),
);

export const sesConfigurationSet = text(
  'the name of an SES configuration set: 1 to 64 letters, digits, hyphens and underscores',
  (value) => /^[\w-]{1,64}$/.test(value),
);

/** An AWS region, or an arbitrary region name for tests and single-host deployments. */
export const regionName = text('a region, for example us-east-1', (value) => /^[a-z0-9-]{1,32}$/.test(value));

/** An email address without a display name. */
export const mailAddress = text(
  'an email address',
  (value) => /^(?!')[^\s@:(,;[]{1,64}@[a-zA-Z0-9.-]{1,190}$/.test(value) && !hasPastedPunctuation(value),
);

export const absolutePath = text('an absolute path', (value) => value.startsWith('/'));

/** A reference to a private file or an AWS Secrets Manager secret. */
export const secretReference = text('file:/ABSOLUTE/PATH or secretsmanager:NAME', (value) =>
  /^(file:\/.+|secretsmanager:[\w/+=.@:-]{1,512})$/.test(value),
);

export const logLevel = oneOf('debug', 'info', 'warn', 'error').default('info').describe('lowest level that is logged');

/** Whether a public service runs in production or development mode. */
export const developmentOrProduction = oneOf('development', 'production')
  .default('production')
  .describe('development enables test-only features, so it must be set explicitly');

/** Listener, logging and shutdown settings common to all services. */
const COMMON_SERVICE_SETTINGS = {
  LISTEN_HOST: hostname
    .default('127.0.0.1')
    .describe('listen address; loopback by default, so remote access must be enabled explicitly'),
  PORT: port.describe('TCP port that the load balancer forwards to; 0 picks a free one'),
  TLS_CERTIFICATE_FILE: absolutePath
    .optional()
    .describe('PEM certificate for serving HTTPS; if unset, the service serves HTTP'),
  TLS_PRIVATE_KEY_FILE: absolutePath.optional().describe('PEM private key of that certificate'),
  LOG_LEVEL: logLevel,
  DRAIN_MS: integerFrom(0, 20_000)
    .default(2000)
    .describe('how long to drain connections before shutdown, so that the load balancer can react'),
} as const;

/** Returns the common settings to spread into a service's schema. The schema must also call `checkTlsFiles`. */
export function serviceSettings<Role extends string>(role: Role) {
  return withRolePrefix(role, COMMON_SERVICE_SETTINGS);
}

/** Prefixes each setting name with the role. */
export function withRolePrefix<Role extends string, Settings extends z.core.$ZodShape>(role: Role, settings: Settings) {
  return Object.fromEntries(Object.entries(settings).map(([name, setting]) => [`${role}_${name}`, setting])) as {
    [Name in keyof Settings & string as `${Role}_${Name}`]: Settings[Name];
  };
}

/** Settings for a service that calls other internal services. */
const INTERNAL_CALL_SETTINGS = {
  AUTHORITY_FILE: absolutePath
    .optional()
    .describe('PEM file of the CA of the internal load balancers, if it is not a public CA'),
  CALLS_MAX: integerFrom(1, 10_000)
    .default(256)
    .describe('maximum in-flight calls per process to each service; further requests get 503'),
  CALL_MS_MAX: integerFrom(100, 30_000)
    .default(2500)
    .describe(
      "call timeout; keep it above the dbwriter's 2 s Cassandra timeout, so that the dbwriter's response still arrives",
    ),
} as const;

/** Returns the settings for internal calls, to spread into a service's schema. */
export function callSettings<Role extends string>(role: Role) {
  return withRolePrefix(role, INTERNAL_CALL_SETTINGS);
}

/** Reports a cross-field validation error, given the setting's name and its allowed values. */
export type ReportIssue = (name: string, message: string) => void;

/** Creates the error reporter for a schema's `check` callback. */
export function createIssueReporter({ value, issues }: z.core.ParsePayload): ReportIssue {
  return (name, message) => issues.push({ code: 'custom', input: value, path: [name], message });
}

/** Checks that the TLS certificate and private key are either both set or both unset. */
export function checkTlsFiles(role: string, settings: Readonly<Record<string, unknown>>, report: ReportIssue): void {
  const certificate = `${role}_TLS_CERTIFICATE_FILE`;
  const key = `${role}_TLS_PRIVATE_KEY_FILE`;
  if ((settings[certificate] === undefined) !== (settings[key] === undefined))
    report(certificate, `must be set together with ${key}`);
}
