/** Tests the retry when an account's salt changes during password hashing. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { CommandOutcome } from '../../../../app/dbwriter-protocol/table.ts';
import { withPassword } from '../../../../app/services/webhead/passwords.ts';
import type { WebheadService } from '../../../../app/services/webhead/service.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { CONTEXT, stretched } from '../../../support/store-fixture.ts';

const EMAIL = 'Somebody@Example.org';
const AUTH_PW = '6c'.repeat(32);
const NEW_SALT = 'cd'.repeat(32);

let accounts: AccountsService;
beforeEach(async () => {
  accounts = await startAccountsService();
});
afterEach(() => accounts.close());

/** Runs `withPassword` against scripted dbwriter responses and records the calls. */
async function claim(answers: readonly CommandOutcome<'login'>[]) {
  const { fixture, service } = accounts;
  const created = await fixture.writer.createAccount({
    email: EMAIL,
    password: await stretched('l', 'ab'.repeat(32)),
    preVerified: true,
    wantsKeys: false,
    mail: {},
    request: CONTEXT,
  });
  if (created.outcome !== 'created') throw new Error(created.outcome);
  const asked = { reads: 0, stretchedWith: [] as unknown[], evidence: [] as unknown[] };
  const counting: WebheadService = {
    ...service,
    reader: Object.assign(Object.create(service.reader), {
      accountByEmail: (...parameters: Parameters<WebheadService['reader']['accountByEmail']>) => {
        asked.reads += 1;
        return service.reader.accountByEmail(...parameters);
      },
    }),
    stretcher: {
      ...service.stretcher,
      stretch: (work) => {
        asked.stretchedWith.push([work.authSalt, work.verifierVersion]);
        return service.stretcher.stretch(work);
      },
    },
  };
  const { signal } = new AbortController();
  const left = [...answers];
  const ended = withPassword(
    counting,
    { email: EMAIL, authPW: AUTH_PW, signal, requester: CONTEXT },
    async ({ uid, email, password }): Promise<CommandOutcome<'login'>> => {
      asked.evidence.push([uid, email, password.authSalt]);
      const answer = left.shift();
      if (answer === undefined) throw new Error('asked once too often');
      return answer;
    },
  );
  return { ended, asked, uid: created.uid };
}

const moved = { outcome: 'password-moved', authSalt: NEW_SALT, verifierVersion: 1 } as const;
const session = {
  outcome: 'session',
  verified: true,
  session: { sessionToken: '00'.repeat(32), authAt: 1 },
} as const;

test('retries with the salt and version from the rejection, without a second read', async () => {
  const { ended, asked, uid } = await claim([moved, session]);
  expect((await ended).result).toEqual(session);
  expect(asked).toEqual({
    reads: 1,
    stretchedWith: [
      ['ab'.repeat(32), 0],
      [NEW_SALT, 1],
    ],
    evidence: [
      [uid, 'somebody@example.org', 'ab'.repeat(32)],
      [uid, 'somebody@example.org', NEW_SALT],
    ],
  });
});

test('rejects the password if the salt changes twice', async () => {
  const twice = await claim([moved, moved]);
  await expect(twice.ended).rejects.toMatchObject({ errno: 103 });
  expect(twice.asked.stretchedWith).toHaveLength(2);
});

test('a wrong password is not tried again', async () => {
  const { ended, asked } = await claim([{ outcome: 'wrong-password' }]);
  await expect(ended).rejects.toMatchObject({ errno: 103 });
  expect(asked.stretchedWith).toHaveLength(1);
});

test('reports a forced reset from the rejection without hashing again', async () => {
  const { ended, asked } = await claim([{ ...moved, authSalt: 'ff'.repeat(32) }]);
  await expect(ended).rejects.toMatchObject({ errno: 126 });
  expect(asked.stretchedWith).toHaveLength(1);
});
