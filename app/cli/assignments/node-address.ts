/** Command-line argument parsers for Sync storage node URLs and user identifiers. */

import { InvalidArgumentError } from 'commander';
import { MAX_NODE_URL_LENGTH } from '../../domain/assignments/services.ts';
import { hasPastedPunctuation } from '../../platform/addresses.ts';

const MAX_USER_ADDRESS_LENGTH = 255;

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

/** Parses an email address or a service user id (UID@HOST). @throws InvalidArgumentError if it is malformed */
export function parseUserAddress(input: string): string {
  const address = input.trim();
  if (/^[^@\s]+@[^@\s]+$/.test(address) && address.length <= MAX_USER_ADDRESS_LENGTH) return address;
  throw new InvalidArgumentError('It must be an email address or a service user id (UID@HOST).');
}

/** Parses an account's uid, alone or in a service user id. @throws InvalidArgumentError if it is malformed */
export function parseUid(input: string): string {
  const [, uid] = /^([0-9a-f]{32})(?:[:@]\S+)?$/.exec(input.trim().toLowerCase()) ?? [];
  if (uid !== undefined) return uid;
  throw new InvalidArgumentError(
    'It must be a uid of 32 hexadecimal digits, because tokens have no email address. Have the user sync once: the log then shows the uid.',
  );
}
