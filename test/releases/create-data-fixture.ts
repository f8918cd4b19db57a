/** Creates a release's data fixture for one store: a box's data folder with test users, and their expected state. */

import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openBoxMysql } from '../../app/box/mysql/open.ts';
import { createAccountsClient } from '../../app/client/client.ts';
import { waitForLastEmail } from '../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../../tools/rigs/box.ts';
import { enroll } from '../support/authenticator.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import type { FixtureSecurity, FixtureStore } from './released.ts';
import { dumpExpiringCells, dumpMysql } from './server-data.ts';
import { type FixtureUser, findAccount, obtainRefreshToken, readUserState } from './users.ts';

const USER_COUNTS = { sqlite: 12, mysql: 4, cassandra: 4 };
/** Below the ephemeral port range, so they should be free whenever the fixture is used. */
const PORTS = { sqlite: '29000', mysql: '29100', cassandra: '29200' };
const EXCLUDED = ['data/logs', 'data/mysql/data', 'data/ring/log', 'data/ring/configuration'];
const TIMEOUT_MS = 600_000;

/** @param archive the file to which the data folder is written, with `dump.json` for MySQL and Cassandra. */
export async function createDataFixture(
  archive: string,
  store: FixtureStore,
): Promise<{ users: readonly FixtureUser[]; security: FixtureSecurity }> {
  await using cleanup = new AsyncDisposableStack();
  const parent = await mkdtemp(join(tmpdir(), 'picl-idp-kept-'));
  cleanup.defer(() => rm(parent, { recursive: true }));
  const box = await startBox({
    dataFolder: join(parent, 'data'),
    parameters: ['--port', PORTS[store], '--store', store],
    readyTimeoutMs: TIMEOUT_MS,
    stopTimeoutMs: TIMEOUT_MS,
  });
  const users: FixtureUser[] = [];
  let security: FixtureSecurity;
  try {
    for (let number = 0; number < USER_COUNTS[store]; number += 1) users.push(await createUser(box, number));
    security = await createSecuredUsers(box);
    if (store !== 'sqlite') await writeFile(join(parent, 'dump.json'), JSON.stringify(await dump(box, store)));
  } finally {
    await box.stop({ keepData: true });
  }
  const exclusions = EXCLUDED.map((path) => `--exclude=${path}`);
  const options = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', ...exclusions];
  execFileSync('tar', [...options, '-C', parent, '-czf', archive, '.']);
  return { users, security };
}

async function dump({ dataFolder }: TestBox, store: FixtureStore): Promise<unknown> {
  if (store === 'cassandra') return dumpExpiringCells(dataFolder);
  const { connection, close } = await openBoxMysql(dataFolder);
  return dumpMysql(connection.database).finally(close);
}

async function createSecuredUsers(box: TestBox): Promise<FixtureSecurity> {
  const client = createAccountsClient({ url: box.accountsUrl });
  const user = { email: 'two-step@example.org', password: 'pässword and a code' };
  const { sessionToken } = await client.createAccount({ ...user, preVerified: true });
  const { kB = '' } = await findAccount(client, user);
  const factor = await enroll(client, sessionToken);
  const [usedBackupCode, ...backupCodes] = factor.backupCodes;
  const recoveryKey = await client.createRecoveryKey(sessionToken, { kB });
  await client.verifySessionCode((await client.login(user)).sessionToken, usedBackupCode);

  const locked = { email: 'locked@example.org', password: 'pässword of a locked account' };
  await client.createAccount({ ...locked, preVerified: true });
  const { code, stderr } = await piclIdp(['accounts', 'lock', locked.email, '--data', box.dataFolder]);
  if (code !== 0) throw new Error(`accounts lock failed: ${stderr}`);
  return { user, kB, totpSecret: factor.secret, usedBackupCode, backupCodes, recoveryKey, locked };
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
