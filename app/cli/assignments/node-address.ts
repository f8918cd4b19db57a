/** Command-line argument parsers for storage node URLs and user identifiers. */

import { InvalidArgumentError } from 'commander';
import { uidOfUser } from '../../domain/assignments/account-users.ts';
import { MAX_NODE_URL_LENGTH } from '../../domain/assignments/services.ts';
import { hasMistypedScheme, hasPastedPunctuation } from '../../platform/http/addresses.ts';

const MAX_USER_ADDRESS_LENGTH = 255;
/** Matches an account's uid, and its service user ids with or without the host. */
export const ACCOUNT_USER_ID = /^[0-9a-f]{32}(?::[^@\s]+)?(?:@[^@\s]+)?$/i;

/**
 * Validates and normalizes the URL of a new node: lowercase host, no default port and no trailing slash.
 * @throws InvalidArgumentError that describes the problem
 */
export function parseNewNodeUrl(input: string): string {
  const text = input.trim();
  const url = /^https?:\/\//i.test(text) ? URL.parse(text) : null;
  if (url === null)
    throw new InvalidArgumentError(
      'It must be a URL that begins with https://, for example https://node1.example.org.',
    );
  if (/[?#@]/.test(text)) throw new InvalidArgumentError('It must have no user, no query and no fragment.');
  if (hasPastedPunctuation(text)) throw new InvalidArgumentError('It must have no quotes or punctuation around it.');
  if (hasMistypedScheme(text)) throw new InvalidArgumentError('It must have a single https:// before its host name.');
  const normalizedUrl = url.href.replace(/\/+$/, '');
  if (normalizedUrl.length > MAX_NODE_URL_LENGTH)
    throw new InvalidArgumentError(
      `It has ${normalizedUrl.length} characters, and must have ${MAX_NODE_URL_LENGTH} at most.`,
    );
  return normalizedUrl;
}

/** Normalizes the URL of an existing node, given as `nodes list` prints it or in any form that `nodes add` accepts. */
export function parseExistingNodeUrl(input: string): string {
  const text = input.trim();
  return (URL.parse(text)?.href ?? text).replace(/\/+$/, '');
}

/**
 * Parses any spelling of a user: an account's uid, a service user id such as UID@HOST, or an email address.
 * @throws InvalidArgumentError if it is malformed
 */
export function parseUserAddress(input: string): string {
  const address = input.trim();
  const isAccountUser = ACCOUNT_USER_ID.test(address);
  if ((isAccountUser || /^[^@\s]+@[^@\s]+$/.test(address)) && address.length <= MAX_USER_ADDRESS_LENGTH)
    return isAccountUser ? address.toLowerCase() : address;
  throw new InvalidArgumentError(
    'It must be an email address, a uid of 32 hexadecimal digits, or a service user id (UID@HOST), without quotes.',
  );
}

/** Parses a user, and returns the uid of their account. @throws InvalidArgumentError if it has none */
export function parseUid(input: string): string {
  const address = input.trim().toLowerCase();
  if (ACCOUNT_USER_ID.test(address)) return uidOfUser(address);
  throw new InvalidArgumentError(
    'It must be a uid of 32 hexadecimal digits or a service user id (UID@HOST), without quotes. External accounts have no email address here. Have the user sync once: the log then shows the uid.',
  );
}
