/** Requests of a device and of the password history page, for tests of the password history. */

import { expect } from '@jest/globals';
import type { PasswordHistoryPage } from '../../../../../app/domain/password-history/api.ts';
import { type SendRequest, START, type StorageService } from './storage-service.ts';

export const HISTORY = '/password-history';
export const PASSWORDS = '/storage/passwords';

export type HistoryUser = ReturnType<typeof historyUser>;

export function historyUser(service: StorageService, uid: number, owner: string, keyId = '1-a') {
  const claims = { fxa_uid: owner, fxa_kid: keyId, valid_at: START };
  const device = service.user(uid, claims);
  // Each request signs in anew, because a sign-in does not outlast a restart.
  const page: SendRequest = (...request) =>
    service.user(uid, { ...claims, password_history_at: service.clock.ms })(...request);
  return withHistoryRequests(device, page);
}

export function withHistoryRequests(device: SendRequest, page: SendRequest) {
  const list = async (offset = '') => {
    const response = await page('GET', `${HISTORY}?offset=${offset}`);
    expect(response.status).toBe(200);
    return response.json as PasswordHistoryPage;
  };
  const put = async (path: string, payload: string) =>
    expect((await device('PUT', path, { body: { payload } })).status).toBe(200);
  return {
    device,
    page,
    list,
    /** Uploads each payload in turn. */
    save: async (id: string, ...payloads: string[]) => {
      for (const payload of payloads) await put(`${PASSWORDS}/${id}`, payload);
    },
    saveKeys: (payload: string) => put('/storage/crypto/keys', payload),
    /** The payloads of all versions, newest first. */
    payloads: async () => {
      const payloads: string[] = [];
      for (let offset: string | undefined = ''; offset !== undefined;) {
        const { versions, nextOffset }: PasswordHistoryPage = await list(offset);
        payloads.push(...versions.map(({ payload }) => payload));
        offset = nextOffset;
      }
      return payloads;
    },
  };
}

/** Runs the cleaner to its end. @returns the payloads that the file still has as versions or earlier keys */
export async function storedAfterCleanup({ admin, database }: StorageService): Promise<readonly unknown[]> {
  while (await admin.clean());
  return storedVersions({ database });
}

export function storedVersions({ database }: Pick<StorageService, 'database'>): readonly unknown[] {
  const rows = database.prepare('SELECT payload FROM passwordVersions ORDER BY payload').all();
  return rows.map(({ payload }) => payload);
}
