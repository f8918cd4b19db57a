/** Validates the environment variables of a role (a service, such as the dbwriter) against its schema. */

import * as z from 'zod';
import { NOT_SHOWN, redact } from './redact.ts';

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

/** An unknown name counts as a typo of a known one if at most this many characters differ. */
const TYPO_DISTANCE_MAX = 3;

interface ReadOptions {
  /** The right name for each wrong one that operators are likely to guess. */
  readonly suggestions?: Readonly<Record<string, string>>;
  /** Variables whose empty value is validated like any other. For all others, an empty value means unset. */
  readonly validateEmpty?: readonly string[];
}

/**
 * Reads a role's settings from environment variables.
 * @param prefix for example `DBWRITER_`. Variables without this prefix are ignored.
 * @returns a frozen object keyed by variable name.
 * @throws ConfigError that lists every invalid variable with its received and allowed values.
 */
export function readConfig<Settings extends z.ZodType>(
  prefix: string,
  settings: Settings,
  environment: Environment,
  { suggestions = {}, validateEmpty = [] }: ReadOptions = {},
): Readonly<z.infer<Settings>> {
  const knownNames = settingNames(settings);
  warnOfEmptyRestrictions(knownNames, environment);

  const isSet = (name: string) =>
    environment[name] === '' ? validateEmpty.includes(name) : environment[name] !== undefined;
  const givenNames = Object.keys(environment).filter((name) => name.startsWith(prefix) && isSet(name));
  // The schema gets only known names, because zod skips the cross-field checks after an unknown one.
  const unknownNames = givenNames.filter((name) => !knownNames.includes(name));
  const values = Object.fromEntries(
    givenNames.filter((name) => knownNames.includes(name)).map((name) => [name, environment[name]]),
  );

  const parsed = settings.safeParse(values);
  if (parsed.success && unknownNames.length === 0)
    return Object.freeze(parsed.data as object) as Readonly<z.infer<Settings>>;
  const issues = parsed.success ? [] : parsed.error.issues;
  throw new ConfigError([
    ...issues.map((issue) => formatIssue(issue, values)),
    ...unknownNames.map((name) => formatUnknownSetting(name, suggestions[name] ?? nearestName(name, knownNames))),
  ]);
}

/** Reports a cross-field validation error, given the setting's name and its allowed values. */
export type ReportIssue = (name: string, message: string) => void;

/** Creates the error reporter for a schema's `check` callback. */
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
  const allowed = issue.message.replace(/^allowed: /, '');
  if (value === undefined)
    return issue.code === 'custom' ? `${name}: ${issue.message}` : `${name}: is missing, allowed: ${allowed}`;

  const shownValue = redact(value);
  const isHidden = SENSITIVE_NAME.test(name) || shownValue === NOT_SHOWN;
  const received = isHidden ? 'a value that is not shown' : `"${shownValue}"`;
  // The message for a list ends with `; "ENTRY" is neither`, and that entry may be the part that was redacted.
  const shownAllowed = shownValue === value ? allowed : allowed.replace(/; ".*/s, '');
  return `${name}: got ${received}, allowed: ${shownAllowed}`;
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

/** Returns the Levenshtein distance. */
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
