/** Pruning deletes sign-ups that were not verified within 30 days, except those of releases without that limit. */

import { describe, expect, test } from '@jest/globals';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { decryptCode } from '../../../../app/services/dbwriter/commands/account-secrets.ts';
import { suspendAccount } from '../../../../app/services/dbwriter/commands/operator-actions.ts';
import { startLimitedService } from '../../../support/account-requests.ts';
import { CONTEXT, TEST_KEYRING } from '../../../support/store-fixture.ts';
import { STORES } from '../../../support/stores.ts';

const KEEP = { sessionIdleMs: 90 * DAY_MS, deadRowsRetentionMs: DAY_MS, eventsRetentionMs: DAY_MS, rowsMax: 100 };

describe.each(STORES)('on $name', ({ open }) => {
  test('only an unverified, unsuspended account of this release is deleted, and only after 30 days', async () => {
    const service = await startLimitedService({ backing: await open() });
    const { store } = service.fixture;
    const client = service.from('192.0.2.1');
    const signUp = (name: string, preVerified = false) =>
      client('/account/create', { email: `${name}@example.org`, authPW: 'ab'.repeat(32), preVerified });
    const unverified = await signUp('new');
    const verified = await signUp('verified', true);
    const suspended = await signUp('suspended');
    await suspendAccount(service.fixture.context, { uid: suspended.uid, normalizedEmail: 'suspended@example.org' });
    const { uid } = await signUp('old');

    // Store the third account again as older releases do: without a mark after the code.
    const marked = await store.sealedAccountByUid(uid, CONTEXT);
    if (marked === undefined) throw new Error('the account is missing');
    const sealedEmailCode = marked.sealedEmailCode.split('.', 2).join('.');
    const old = { ...marked, uid: 'a'.repeat(32), sealedEmailCode };
    await store.createAccount(old, { replacesUid: uid, events: [] });
    expect(decryptCode(marked.sealedEmailCode, `email-code:${uid}`, TEST_KEYRING)).toBe(
      decryptCode(sealedEmailCode, `email-code:${uid}`, TEST_KEYRING),
    );

    const existingAfter = async (ms: number) => {
      // On Cassandra the walk starts at a random row, so it takes two calls to see all.
      for (const _call of [1, 2]) await store.prune({ ...KEEP, now: service.clock.now + ms });
      const found = await Promise.all(
        [unverified, verified, old, suspended].map((one) => store.accountByUid(one.uid, CONTEXT)),
      );
      return found.map((account) => account !== undefined);
    };
    expect(await existingAfter(30 * DAY_MS)).toEqual([true, true, true, true]);
    expect(await existingAfter(30 * DAY_MS + 1)).toEqual([false, true, true, true]);
    const [link] = service.mails('verify-email');
    expect(await client('/recovery_email/verify_code', link)).toMatchObject({ errno: 102 });
    expect(await signUp('new')).toHaveProperty('uid');
    await service.close();
  });
});
