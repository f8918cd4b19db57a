/** Hides secrets that an operator has typed into the wrong setting or argument. */

import { existsSync, lstatSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const NOT_SHOWN = '(not shown)';
/** JSON or NAME=VALUE with a secret's name, or a private key. */
const INLINE_SECRET = /[[{].*(secret|pass|pwd|key|token)|(secret|pass|pwd|key|token)[\w-]*=|PRIVATE KEY/is;
/** A known extension, or several lowercase path segments. */
const FILE_NAME = /^[^{}"'=:\n]*\.(json|pem|txt|previous)$|^\/?[a-z_-]+(\/[a-z_-]+)+$/;

/** Returns a value for an error message, without a URL's password or query. */
export function redact(value: string): string {
  if (INLINE_SECRET.test(value)) return NOT_SHOWN;
  return value.replace(/:.*@/s, ':...@').replace(/(:.*?\?).+/s, '$1...');
}

/** Redacts each command-line argument that a message quotes. */
export function redactArguments(message: string, parameters: readonly string[]): string {
  let redacted = message.replace(/^(error: unknown option '(?:--[\w-]+=|-\w)).+'/s, "$1...'");
  // An excess argument is often the second half of a value that lacked its quotes.
  redacted = redacted.replace(/^(error: too many arguments.*? but got \d+):.*\./s, '$1.');
  for (const parameter of parameters) {
    const value = parameter.replace(/^--[\w-]+=/, '');
    const shown = redact(value);
    if (shown === value) continue;
    // A value that was taken for a path has been normalized.
    for (const quoted of [value, join(value)]) redacted = redacted.replaceAll(quoted, () => shown);
  }
  return redacted;
}

/** Hides the missing part of a secret file's path, unless it is clearly a file name. It may be the secret itself. */
export function redactSecretPath(path: string): string {
  let folder = dirname(path);
  while (!existsSync(folder) && folder !== dirname(folder)) folder = dirname(folder);
  return isPresent(path) || FILE_NAME.test(path.slice(folder.length)) ? path : join(folder, NOT_SHOWN);
}

/** Also true for a symbolic link whose target is missing. */
function isPresent(path: string): boolean {
  try {
    return lstatSync(path) !== undefined;
  } catch {
    return false;
  }
}
