/**
 * Simulates a first sync for the storage benchmarks: one device uploads all its records, and another downloads them.
 */

import { LIMITS } from '../../../app/services/syncstorage/limits.ts';
import type { StorageUnderTest } from './environment.ts';
import { generateRecords } from './records.ts';

const COLLECTION = '/storage/history';

/** Builds the request bodies that upload this many records. */
export function buildUploadBodies(records: number): readonly string[] {
  const bodies: string[] = [];
  for (let offset = 0; offset < records; offset += LIMITS.max_post_records)
    bodies.push(JSON.stringify(generateRecords(offset, Math.min(LIMITS.max_post_records, records - offset))));
  return bodies;
}

/** Uploads the bodies in batches of the maximum size. */
export async function uploadAll(service: StorageUnderTest, uid: number, bodies: readonly string[]): Promise<void> {
  const uploadsInBatch = LIMITS.max_total_records / LIMITS.max_post_records;
  // `batch=true` starts a batch. The response contains the batch id for the following uploads.
  let batch = 'true';
  for (const [index, body] of bodies.entries()) {
    const isLastInBatch = (index + 1) % uploadsInBatch === 0 || index === bodies.length - 1;
    const path = `${COLLECTION}?batch=${batch}${isLastInBatch ? '&commit=true' : ''}`;
    const response = JSON.parse(await sendRequest(service, 'POST', { uid, path, body })) as {
      batch: string;
      success: string[];
    };
    if (response.success.length === 0) throw new Error('an upload was rejected');
    batch = isLastInBatch ? 'true' : encodeURIComponent(response.batch);
  }
}

/** Downloads all records in one response, as mobile clients do. @returns the response size */
export async function readAll(service: StorageUnderTest, uid: number): Promise<number> {
  return (await sendRequest(service, 'GET', { uid, path: `${COLLECTION}?full=1` })).length;
}

async function sendRequest(
  { url, request }: StorageUnderTest,
  method: 'GET' | 'POST',
  { uid, path, body }: { readonly uid: number; readonly path: string; readonly body?: string },
): Promise<string> {
  const { path: resource, headers } = request(method, uid, path);
  // The signature comes as a raw header line, so strip the header name.
  const authorization = headers.slice(headers.indexOf(' ') + 1).trim();
  const response = await fetch(url + resource, {
    method,
    headers: { authorization, 'content-type': 'application/json' },
    body: body ?? null,
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path} responded with ${response.status} ${text}`);
  return text;
}
