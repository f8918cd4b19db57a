/** A box with `--store cassandra` moves to other ports. Slow: it starts Cassandra twice. */

import { afterAll, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { findAccess, readAssignment } from '../../releases/users.ts';
import { describeRingNode } from '../../support/cassandra/describe-ring.ts';

const START_MS_MAX = 400_000;
const STOP_MS_MAX = 100_000;
const OPTIONS = {
  parameters: ['--store', 'cassandra', '--storage-port', '0', '--processes', '1'],
  readyTimeoutMs: START_MS_MAX,
  stopTimeoutMs: STOP_MS_MAX,
};

describeRingNode('a box with --store cassandra', () => {
  let box: TestBox;
  afterAll(() => box?.stop(), STOP_MS_MAX);
  const client = () => createAccountsClient({ url: box.accountsUrl });
  const placeOf = async (session: string) => {
    const { accessToken, rotated } = await findAccess(client(), session);
    return readAssignment(box.tokensUrl, { authorization: `Bearer ${accessToken}`, 'x-keyid': `${rotated}-qqqq` });
  };

  test(
    'gives a user the same uid at its new storage address',
    async () => {
      box = await startBox(OPTIONS);
      const account = { email: 'ana@example.org', password: 'a password', preVerified: true };
      const { sessionToken } = await client().createAccount(account);
      const { sync_uid: uid } = await placeOf(sessionToken);
      await box.stop({ keepData: true });
      box = await startBox({ ...OPTIONS, dataFolder: box.dataFolder });
      expect(box.logs()).toContain('moved 1 Sync users');
      expect(await placeOf(sessionToken)).toEqual({ sync_uid: uid, sync_node: `${box.storageUrl}/1.5/${uid}` });
    },
    2 * START_MS_MAX,
  );
});
