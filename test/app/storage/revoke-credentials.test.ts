/** Tests which users of the token server an account's event revokes. */

import { expect, test } from '@jest/globals';
import type { AccountEvent } from '../../../app/storage/records.ts';
import { revokeServiceCredentials } from '../../../app/storage/revoke-credentials.ts';

const UID = 'ab'.repeat(16);
const FIREFOX = `${UID}@accounts.test`;
const THUNDERBIRD = `${UID}:thunderbird@accounts.test`;

async function revokedBy(kind: AccountEvent['kind'], knownUsers: readonly string[]): Promise<string[]> {
  const revoked: string[] = [];
  await revokeServiceCredentials(
    {
      retireUser: async (user) => {
        if (!knownUsers.includes(user)) return 'unknown-user';
        revoked.push(`all of ${user}`);
        return 'retired';
      },
      endOlderCredentials: async (user, { generation }) => void revoked.push(`before ${generation} of ${user}`),
    },
    { kind, uid: UID, details: { generation: 7 } } as never,
    'accounts.test',
  );
  return revoked;
}

test.each(['reset', 'passwordChange'] as const)('a %s revokes the older credentials of both programs', async (kind) =>
  expect(await revokedBy(kind, [FIREFOX, THUNDERBIRD])).toEqual([
    `before 7 of ${FIREFOX}`,
    `before 7 of ${THUNDERBIRD}`,
  ]),
);

test("a deletion retires both programs' users and their retained data sets, with Firefox's user last", async () => {
  const users = [
    `${UID}:thunderbird:kept1@accounts.test`,
    THUNDERBIRD,
    `${UID}:kept1@accounts.test`,
    `${UID}:kept2@accounts.test`,
    FIREFOX,
  ];
  const otherUser = `${'cd'.repeat(16)}@accounts.test`;
  expect(await revokedBy('delete', [...users, otherUser])).toEqual(users.map((user) => `all of ${user}`));
});
