/** Tests sign-ups in a region to which an existing account has not yet replicated. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { CommandInput } from '../../../../app/dbwriter-protocol/table.ts';
import { MINUTE_MS } from '../../../../app/platform/durations.ts';
import { type RecordingClient, recordingClient } from '../../../support/recording-client.ts';
import { CONTEXT, openStoreFixture, type StoreFixture, stretched } from '../../../support/store-fixture.ts';
import { laggingClient } from './faulty-client.ts';
import { backingOver, memoryCluster } from './test-store.ts';

const EMAIL = 'new@example.org';

describe('a sign-up', () => {
  let recording: RecordingClient;
  /** `there` is up to date; `here` has received no accounts yet. */
  let there: StoreFixture;
  let here: StoreFixture;
  beforeEach(async () => {
    const cluster = memoryCluster();
    recording = recordingClient(laggingClient(cluster.client, ['readAccount']));
    there = await openStoreFixture({ backing: backingOver(cluster) });
    here = await openStoreFixture({ backing: backingOver(cluster, { client: recording.client }) });
  });
  afterEach(() => Promise.all([there.close(), here.close()]));

  const signUp = async ({ writer }: StoreFixture, changes: Partial<CommandInput<'createAccount'>> = {}) => {
    const password = await stretched('secret');
    const input = { email: EMAIL, password, preVerified: false, wantsKeys: false, mail: {}, request: CONTEXT };
    return writer.createAccount({ ...input, ...changes });
  };
  const ownerOf = (email: string) => there.reader.accountByEmail(email, CONTEXT);
  const countConfirmations = () => recording.take().filter(({ how }) => how === 'confirmed-read').length;

  test('with a new email needs no confirmation read', async () => {
    expect((await signUp(here)).outcome).toBe('created');
    expect(countConfirmations()).toBe(0);
  });

  test('replaces an unverified account that has not replicated yet', async () => {
    await signUp(there);
    // A client that got no response retries promptly.
    here.clock.now += 1001;
    const created = await signUp(here);
    expect(created).toMatchObject({ outcome: 'created', uid: (await ownerOf(EMAIL))?.uid });
    expect(countConfirmations()).toBeGreaterThan(0);
  });

  test('is rejected for a verified account that has not replicated yet', async () => {
    const { uid } = { uid: '', ...(await signUp(there, { preVerified: true })) };
    here.clock.now += MINUTE_MS;
    expect((await signUp(here)).outcome).toBe('email-taken');
    expect((await ownerOf(EMAIL))?.uid).toBe(uid);
  });

  test('does not replace an account that another region created concurrently', async () => {
    const { uid } = { uid: '', ...(await signUp(there)) };
    here.clock.now += 1000;
    expect((await signUp(here)).outcome).toBe('email-taken');
    expect((await ownerOf(EMAIL))?.uid).toBe(uid);
  });

  test('creates one account for two concurrent requests', async () => {
    const both = await Promise.all([signUp(there), signUp(there)]);
    expect(both.map(({ outcome }) => outcome).sort()).toEqual(['created', 'email-taken']);
  });

  test('is rejected for an unreplicated account under another spelling of the email', async () => {
    // A legacy key, from before emails were normalized.
    const older = 'me@bücher.example';
    const { uid } = { uid: '', ...(await signUp(there, { preVerified: true })) };
    const account = await there.store.sealedAccountByUid(uid, CONTEXT);
    if (account === undefined) throw new Error('no account');
    const spelled = { ...account, uid: 'ab'.repeat(16), email: older, normalizedEmail: older };
    await there.store.createAccount(spelled, { replacesUid: undefined, events: [] });
    here.clock.now += MINUTE_MS;
    expect((await signUp(here, { email: 'me@xn--bcher-kva.example' })).outcome).toBe('email-taken');
    expect(await ownerOf('me@xn--bcher-kva.example')).toBeUndefined();
  });
});
