/** Generates Sync records that resemble Firefox's encrypted, incompressible payloads. */

import { createHash } from 'node:crypto';

/** The ciphertext sizes give records of 0.3 to 1.0 KB, like real bookmark and history records. */
const CIPHERTEXT_BYTES_MIN = 144;
const CIPHERTEXT_BYTES_SPREAD = 480;
const DIGEST_BYTES = 64;

/** The collections of a Firefox that syncs every data type. */
export const COLLECTION_NAMES = [
  'history',
  'bookmarks',
  'passwords',
  'forms',
  'addons',
  'prefs',
  'tabs',
  'clients',
  'crypto',
  'meta',
] as const;

export interface SampleRecord {
  readonly id: string;
  readonly payload: string;
  readonly sortindex: number;
}

/** Deterministic: the same number always gives the same record. */
function generateRecord(number: number): SampleRecord {
  const seed = digest(`record ${number}`);
  const length = CIPHERTEXT_BYTES_MIN + (seed.readUInt16LE(0) % CIPHERTEXT_BYTES_SPREAD);
  const blocks = Array.from({ length: Math.ceil(length / DIGEST_BYTES) }, (_, block) => digest(`${number} ${block}`));
  const payload = JSON.stringify({
    ciphertext: Buffer.concat(blocks).subarray(0, length).toString('base64'),
    IV: seed.toString('base64', 0, 16),
    hmac: seed.toString('hex', 16, 48),
  });
  return { id: seed.toString('base64url', 48, 57), payload, sortindex: seed.readUInt16LE(2) };
}

export function generateRecords(from: number, count: number): readonly SampleRecord[] {
  return Array.from({ length: count }, (_, index) => generateRecord(from + index));
}

/** @throws Error unless the server at `url` returned exactly the expected records, in any order */
export function assertSameRecords(
  url: string,
  received: readonly SampleRecord[],
  expected: readonly SampleRecord[],
): void {
  if (received.length !== expected.length)
    throw new Error(`${url} returned ${received.length} records, expected ${expected.length}`);
  const byId = new Map(received.map((record) => [record.id, record]));
  for (const { id, payload, sortindex } of expected) {
    const record = byId.get(id);
    if (record?.payload !== payload || record.sortindex !== sortindex)
      throw new Error(`${url} did not return record ${id} as it was uploaded`);
  }
}

function digest(text: string): Buffer {
  return createHash('sha512').update(text).digest();
}
