/** Validates the environment variables of a role (a service, such as the dbwriter) against its schema. */

import * as z from 'zod';
import { nearestName } from './nearest-name.ts';
import { NOT_SHOWN, redact } from './redact.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Some settings are missing, invalid or unknown. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  /** The lines of the message, each of which describes one wrong setting. */
  readonly faults: readonly string[];
  constructor(faults: readonly string[]) {
    super(`settings are wrong:\n${faults.map((line) => `  ${line}`).join('\n')}`);
    this.faults = faults;
  }
}

/**
 * Settings whose values are omitted from error messages, so that a mistyped secret is not logged.
 * `PASSWORD_HISTORY_DAYS` is exempt, because it is only a number.
 */
const SENSITIVE_NAME = /_(SECRET|PASSWORD(?!_HISTORY_DAYS)|KEY|LOGIN|MYSQL_FILE)(_|$)/;

/** Settings that restrict access. An empty value gets a warning, because it may be an undefined shell variable. */
const RESTRICTING_NAME =
  /_(NEW_USERS|HAWK_SKEW_SECONDS|CORS_ORIGIN|CONDITIONS_URL|HTTPS|SMTP_TLS|TLS_CERTIFICATE_FILE)$/;

interface ReadOptions {
  /** The right name for each wrong one that operators are likely to guess. */
  readonly suggestions?: Readonly<Record<string, string>>;
}

/**
 * Reads a role's settings from environment variables. An empty variable counts as unset.
 * @param prefix for example `DBWRITER_`. Variables without this prefix are ignored.
 * @returns a frozen object keyed by variable name.
 * @throws ConfigError that lists every invalid variable with its received and allowed values.
 */
export function readConfig<Settings extends z.ZodType>(
  prefix: string,
  settings: Settings,
  environment: Environment,
  { suggestions = {} }: ReadOptions = {},
): Readonly<z.infer<Settings>> {
  const knownNames = settingNames(settings);
  warnOfEmptyRestrictions(knownNames, environment);

  const givenNames = Object.keys(environment).filter((name) => name.startsWith(prefix) && environment[name]);
  const givenKnownNames = givenNames.filter((name) => knownNames.includes(name));
  const unknownNames = givenNames.filter((name) => !knownNames.includes(name));

  // The schema gets only known names, because zod skips the cross-field checks after an unknown one.
  const values = Object.fromEntries(givenKnownNames.map((name) => [name, environment[name]]));
  const parsed = settings.safeParse(values);
  if (parsed.success && unknownNames.length === 0)
    return Object.freeze(parsed.data as object) as Readonly<z.infer<Settings>>;

  const invalidLines = parsed.success ? [] : parsed.error.issues.map((issue) => formatIssue(issue, values));
  const unknownLines = unknownNames.map((name) =>
    formatUnknownSetting(name, suggestions[name] ?? nearestName(name, knownNames)),
  );
  throw new ConfigError([...invalidLines, ...unknownLines]);
}

/** Reports a failed cross-field check as an issue, which is zod's term for one validation error. */
export type ReportIssue = (name: string, message: string) => void;

/** Creates the reporter for a schema's `check` callback. */
export function createIssueReporter({ value, issues }: z.core.ParsePayload): ReportIssue {
  return (name, message) => issues.push({ code: 'custom', input: value, path: [name], message });
}

function warnOfEmptyRestrictions(names: readonly string[], environment: Environment): void {
  for (const name of names) {
    if (environment[name] === '' && RESTRICTING_NAME.test(name))
      process.emitWarning(`${name} is empty, so its default applies. Give it a value, or unset it`);
  }
}

function formatIssue(issue: z.core.$ZodIssue, values: Environment): string {
  const name = String(issue.path[0] ?? 'settings');
  const value = values[name];
  // An issue's message describes the allowed values. Some messages already have the label that is added below.
  const allowed = issue.message.replace(/^allowed: /, '');
  if (value !== undefined) return formatInvalidValue(name, value, allowed);
  // A cross-field check gives its own reason why the unset setting is needed.
  if (issue.code === 'custom') return `${name}: ${issue.message}`;
  return `${name}: is missing, allowed: ${allowed}`;
}

/** Formats the line for an invalid value, without revealing a secret in it. */
function formatInvalidValue(name: string, value: string, allowed: string): string {
  const shownValue = redact(value);
  const isHidden = SENSITIVE_NAME.test(name) || shownValue === NOT_SHOWN;
  const received = isHidden ? 'a value that is not shown' : `"${shownValue}"`;
  const wasRedacted = shownValue !== value;
  return `${name}: got ${received}, allowed: ${wasRedacted ? withoutQuotedEntry(allowed) : allowed}`;
}

/** Removes the ending `; "ENTRY" ...`, in which the message for a list quotes a part of the value. */
function withoutQuotedEntry(message: string): string {
  return message.replace(/; ".*/s, '');
}

function formatUnknownSetting(name: string, suggestion: string | undefined): string {
  const hint = suggestion === undefined ? '' : `, did you mean ${suggestion}?`;
  return `${name}: is no setting${hint}`;
}

function settingNames(settings: z.ZodType): string[] {
  return settings instanceof z.ZodObject ? Object.keys(settings.shape) : [];
}
