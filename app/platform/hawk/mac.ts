/** Computes and verifies Hawk MACs and payload hashes with Node's crypto module. */

import { createHash, hash as digest, timingSafeEqual } from 'node:crypto';
import { hmacSha256Text } from '../crypto/hmac.ts';
import { withoutBrackets } from '../http/addresses.ts';
import type { HawkHeader } from './header.ts';
import { type HawkArtifacts, hawkNormalizedString, hawkPayloadPrefix } from './normalized.ts';

/** The longest payload that is copied and hashed in one call. A copy of this size fits in Node's shared Buffer pool. */
const ONE_SHOT_LENGTH_MAX = 4000;
const LINE_FEED = Buffer.from('\n');

/** The signed fields of a request. Host and port come from the configured public URL, never from the Host header. */
export interface SignedRequest {
  readonly method: string;
  /** Path and query. */
  readonly resource: string;
  readonly host: string;
  readonly port: number;
}

/** Returns the URL's port, or its scheme's default port. */
export function portOf({ protocol, port }: URL): number {
  if (port !== '') return Number(port);
  return protocol === 'https:' ? 443 : 80;
}

/**
 * Computes a request's MAC.
 * @param key 32 bytes
 * @returns base64
 */
export function hawkMac(key: Uint8Array, artifacts: HawkArtifacts): string {
  return hmacSha256Text(key, hawkNormalizedString(artifacts), 'base64');
}

/** Verifies the header's MAC in constant time. Never throws, even for a malicious header. */
export function verifyHawkMac(key: Uint8Array, header: HawkHeader, request: SignedRequest): boolean {
  const { ts, nonce, hash, ext, app, dlg, mac } = header;
  const { method, resource, host, port } = request;
  if (timingSafeEqualStrings(mac, hawkMac(key, { ts, nonce, method, resource, host, port, hash, ext, app, dlg })))
    return true;
  // Firefox signs an IPv6 host without its brackets, while other clients include them.
  return (
    host.startsWith('[') &&
    timingSafeEqualStrings(mac, hawkMac(key, { ...header, ...request, host: withoutBrackets(host) }))
  );
}

/** Hashes a payload's raw bytes. @returns base64 */
export function hawkPayloadHash(contentType: string, payload: Uint8Array | string): string {
  const prefix = hawkPayloadPrefix(contentType);
  // Hash a long payload incrementally, to avoid copying it.
  if (payload.length > ONE_SHOT_LENGTH_MAX)
    return createHash('sha256').update(prefix).update(payload).update('\n').digest('base64');
  // Concatenate a short payload and hash it in one call, which is faster than creating a Hash object.
  const input =
    typeof payload === 'string' ? `${prefix}${payload}\n` : Buffer.concat([Buffer.from(prefix), payload, LINE_FEED]);
  return digest('sha256', input, 'base64');
}

/** Whether the payload matches the signed hash. */
export function verifyHawkPayload(hash: string, payload: { contentType: string; body: Uint8Array | string }): boolean {
  return timingSafeEqualStrings(hash, hawkPayloadHash(payload.contentType, payload.body));
}

/** Compares two strings in constant time. Only their lengths affect the timing. */
export function timingSafeEqualStrings(left: string, right: string): boolean {
  const leftBytes = Buffer.from(left);
  const rightBytes = Buffer.from(right);
  return leftBytes.length === rightBytes.length && timingSafeEqual(leftBytes, rightBytes);
}
