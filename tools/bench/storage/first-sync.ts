/**
 * Simulates a first sync for the storage benchmarks: one device uploads all its records, and another downloads them.
 */

import { LIMITS } from '../../../app/services/syncstorage/limits.ts';
import { generateRecords, type SampleRecord } from '../../loadtest/sample-records.ts';
import type { StorageEndpoint } from './endpoint.ts';

const COLLECTION = 'history';
const PAGE_RECORDS = 1000;
/** Ends a download from a server that returns offsets forever. */
const PAGES_MAX = 100;

/** Builds the request bodies that upload this many records. */
export function buildUploadBodies(records: number): readonly string[] {
  const bodies: string[] = [];
  for (let offset = 0; offset < records; offset += LIMITS.max_post_records)
    bodies.push(JSON.stringify(generateRecords(offset, Math.min(LIMITS.max_post_records, records - offset))));
  return bodies;
}

/** Uploads the bodies in batches of the maximum size. */
export async function uploadAll(
  service: StorageEndpoint,
  uid: number,
  bodies: readonly string[],
  collection = COLLECTION,
): Promise<void> {
  const uploadsInBatch = LIMITS.max_total_records / LIMITS.max_post_records;
  // `batch=true` starts a batch. The response contains the batch id for the following uploads.
  let batch = 'true';
  for (const [index, body] of bodies.entries()) {
    const isLastInBatch = (index + 1) % uploadsInBatch === 0 || index === bodies.length - 1;
    const path = `/storage/${collection}?batch=${batch}${isLastInBatch ? '&commit=true' : ''}`;
    const { text } = await sendRequest(service, 'POST', { uid, path, body });
    const response = JSON.parse(text) as { batch: string; success: string[]; failed: object };
    if (response.success.length === 0 || Object.keys(response.failed).length > 0)
      throw new Error(`${service.url} rejected records: ${JSON.stringify(response.failed)}`);
    batch = isLastInBatch ? 'true' : encodeURIComponent(response.batch);
  }
}

/** Downloads all records in one response, as mobile clients do. @returns the response size */
export async function readAll(service: StorageEndpoint, uid: number): Promise<number> {
  return (await sendRequest(service, 'GET', { uid, path: `/storage/${COLLECTION}?full=1` })).text.length;
}

/** Downloads all records in pages. */
export async function readPages(service: StorageEndpoint, uid: number): Promise<SampleRecord[]> {
  const records: SampleRecord[] = [];
  const query = new URLSearchParams({ full: '1', sort: 'oldest', limit: String(PAGE_RECORDS) });
  for (let page = 0; page < PAGES_MAX; page += 1) {
    const { text, nextOffset } = await sendRequest(service, 'GET', { uid, path: `/storage/${COLLECTION}?${query}` });
    records.push(...(JSON.parse(text) as SampleRecord[]));
    if (nextOffset === null) return records;
    query.set('offset', nextOffset);
  }
  throw new Error(`${service.url} returned more than ${PAGES_MAX} pages`);
}

/** @throws Error unless the request succeeds */
export async function sendRequest(
  { url, request }: StorageEndpoint,
  method: 'GET' | 'POST',
  { uid, path, body }: { readonly uid: number; readonly path: string; readonly body?: string },
): Promise<{ text: string; nextOffset: string | null }> {
  const { path: resource, headers } = request(method, uid, path);
  // The signature comes as a raw header line, so strip the header name.
  const authorization = headers.slice(headers.indexOf(' ') + 1).trim();
  const response = await fetch(url + resource, {
    method,
    headers: { authorization, 'content-type': 'application/json' },
    body: body ?? null,
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${url}${resource} responded with ${response.status} ${text}`);
  return { text, nextOffset: response.headers.get('x-weave-next-offset') };
}
