/** Creates a release's data fixture: a box's data folder with test users, and each user's expected state. */

import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAccountsClient } from '../../app/client/client.ts';
import { waitForLastEmail } from '../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../support/box.ts';
import { type FixtureUser, obtainRefreshToken, readUserState } from './users.ts';

const USER_COUNT = 12;
/** Below the ephemeral port range, so it should be free whenever the fixture is used. */
const PORT = '29000';

/** @param archive the file to which the data folder is written. @returns the users in it */
export async function createDataFixture(archive: string): Promise<readonly FixtureUser[]> {
  const parent = await mkdtemp(join(tmpdir(), 'picl-idp-kept-'));
  const box = await startBox({ dataFolder: join(parent, 'data'), parameters: ['--port', PORT] });
  const users: FixtureUser[] = [];
  try {
    for (let number = 0; number < USER_COUNT; number += 1) users.push(await createUser(box, number));
  } finally {
    await box.stop({ keepData: true });
  }
  execFileSync('tar', [
    '--sort=name',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '-C',
    parent,
    '-czf',
    archive,
    'data',
  ]);
  await rm(parent, { recursive: true });
  return users;
}

/** Creates a user. Every fourth user stays unverified. */
async function createUser(box: TestBox, number: number): Promise<FixtureUser> {
  const client = createAccountsClient({ url: box.accountsUrl });
  const user = { email: `Kept.${number}@example.org`, password: `pässword ${number}` };
  const { uid, sessionToken: session } = await client.createAccount(user);
  if (number % 4 === 3) return { ...user, uid, verified: false };
  const { headers } = await waitForLastEmail(box.mailUrl, user.email);
  await client.verifyEmail({ uid, code: headers['x-verify-code'] ?? '' });
  await client.putDevice(session, { name: `Laptop ${number} – ünïcode`, type: 'desktop' });
  const refresh = await obtainRefreshToken(client, session, box);
  return readUserState(box, { ...user, uid, verified: true, session, refresh });
}
