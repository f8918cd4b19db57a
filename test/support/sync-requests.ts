/** The requests of a Sync client that has an access token: to the token server, and for its tabs. */

import { callStorageNode } from './storage-node.ts';

export type StorageToken = Parameters<typeof callStorageNode>[0] & { readonly uid: number; readonly status?: string };

/** Returns the X-KeyID of a key that was created at the given time. Each time has its own key. */
export function keyIdAt(keysChangedAt: number): string {
  return `${keysChangedAt}-${Buffer.from(String(keysChangedAt)).toString('base64url')}`;
}

export async function requestStorageToken(tokensUrl: string, accessToken: string, keyId = keyIdAt(1_700_000_000_000)) {
  const response = await fetch(tokensUrl, { headers: { authorization: `Bearer ${accessToken}`, 'x-keyid': keyId } });
  return { status: response.status, body: (await response.json()) as StorageToken };
}

/** @returns the status */
export async function uploadTab(token: StorageToken, id: string, payload: string): Promise<number> {
  const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ payload }) };
  return (await callStorageNode(token, { ...request, path: `/storage/tabs/${id}` })).status;
}

/** @returns the payload, or undefined after any error response */
export async function downloadTab(token: StorageToken, id: string): Promise<unknown> {
  return (await callStorageNode(token, { path: `/storage/tabs/${id}` })).body?.['payload'];
}
