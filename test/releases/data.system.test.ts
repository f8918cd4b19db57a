/** Tests that the current box can use each release's data folder and backup. Slow, because it uses real scrypt. */

import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../app/client/client.ts';
import { waitForLastEmail } from '../../tools/prove/services/mailbox.ts';
import type { TestBox } from '../../tools/rigs/box.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import { fileOf, hasSecurity, movedAccountsOf, RELEASES, releasesWith, securityOf, usersOf } from './released.ts';
import { copyArchive, copyData, type DataCopy, startOn } from './released-data.ts';
import { expectSecurity } from './security.ts';
import {
  type FixtureUser,
  findAccess,
  findAccount,
  findAssignment,
  findRecords,
  readUserState,
  requestOauthToken,
} from './users.ts';

const STEP_MS = 900_000;
const NEW_PASSWORD = 'a pässword of today';

describe.each(RELEASES)('the data of %s', (release) => {
  const users = usersOf(release);
  let data: DataCopy;
  let box: TestBox;
  beforeAll(async () => {
    data = await copyData(release);
    box = await startOn(data);
  }, STEP_MS);
  afterAll(async () => {
    await box?.stop();
    await data?.remove();
  }, STEP_MS);

  const findAll = (all: readonly FixtureUser[]) => Promise.all(all.map((user) => readUserState(box, user)));
  const client = () => createAccountsClient({ url: box.accountsUrl });

  test(
    'has the expected accounts, keys, sessions, devices, refresh tokens, node assignments and records',
    async () => expect(await findAll(users)).toEqual(users),
    STEP_MS,
  );

  if (hasSecurity(release))
    test(
      'has the second factor, backup codes, recovery key and lock',
      () => expectSecurity(box, securityOf(release)),
      STEP_MS,
    );

  test(
    'stays intact after a password change, an email verification and a restart',
    async () => {
      const changing = users.find(({ session }) => session !== undefined);
      const confirming = users.find(({ verified }) => !verified);
      if (changing?.session === undefined || confirming === undefined)
        throw new Error('the fixture needs a signed-in user and an unverified user');

      const { email, password, session } = changing;
      const passwords = { oldPassword: password, newPassword: NEW_PASSWORD };
      const changed = await client().changePassword({ email, ...passwords, sessionToken: session });
      await expect(client().sessionStatus(session)).rejects.toMatchObject({ errno: 110 });

      const { sessionToken } = await client().login(confirming);
      await client().resendVerifyCode(sessionToken);
      const { headers } = await waitForLastEmail(box.mailUrl, confirming.email);
      await client().verifyEmail({ uid: confirming.uid, code: headers['x-verify-code'] ?? '' });

      await box.stop({ keepData: true });
      box = await startOn(data);
      const others = users.filter((user) => user !== changing && user !== confirming);
      expect(await findAll(others)).toEqual(others);
      expect(await findAccount(client(), confirming)).toMatchObject({ uid: confirming.uid, verified: true });
      const account = await findAccount(client(), { email, password: NEW_PASSWORD });
      expect(changing).toMatchObject({ ...account, password });
      const access = await findAccess(client(), changed?.sessionToken ?? '');
      expect(changing).toMatchObject(await findAssignment(box, { ...access, kB: account.kB ?? '' }));
    },
    STEP_MS,
  );
});

describe.each(releasesWith('addresses'))('the changed addresses of %s', (release) => {
  const { changed, reclaimed } = movedAccountsOf(release);
  let data: DataCopy;
  let box: TestBox;
  beforeAll(async () => {
    data = await copyArchive(fileOf(release, 'addresses/data.tar.gz'), [changed.user], 'sqlite');
    box = await startOn(data);
  }, STEP_MS);
  afterAll(async () => {
    await box?.stop();
    await data?.remove();
  }, STEP_MS);

  const client = () => createAccountsClient({ url: box.accountsUrl });

  test(
    'a moved account has its keys, session, device, refresh token and records, and only its new address',
    async () => {
      expect(await readUserState(box, changed.user)).toEqual(changed.user);
      expect(await client().accountExists(changed.formerEmail)).toBe(false);
    },
    STEP_MS,
  );

  test(
    "a reclaimed account rejects the attacker's credentials, and its owner recovers the keys and records",
    async () => {
      const { user, formerEmail, recoveryKey } = reclaimed;
      const { email, session = '', refresh = '' } = user;
      await expect(client().login(user)).rejects.toMatchObject({ errno: 126 });
      await expect(client().sessionStatus(session)).rejects.toMatchObject({ errno: 110 });
      const refreshed = requestOauthToken({ grant_type: 'refresh_token', refresh_token: refresh }, box);
      await expect(refreshed).rejects.toThrow(/the refresh_token grant failed/);

      const { passwordForgotToken } = await client().sendForgotCode(email);
      const { headers } = await waitForLastEmail(box.mailUrl, formerEmail);
      const { accountResetToken } = await client().startReset(passwordForgotToken, headers['x-recovery-code'] ?? '');
      await client().resetAccount({ accountResetToken, email, newPassword: NEW_PASSWORD, recoveryKey });
      const owner = { email, password: NEW_PASSWORD };
      const { uid, kB = '' } = await findAccount(client(), owner);
      const access = await findAccess(client(), (await client().login(owner)).sessionToken);
      const records = await findRecords(box, { ...access, kB });
      expect({ uid, kB, records }).toEqual({ uid: user.uid, kB: user.kB, records: user.records });
    },
    STEP_MS,
  );
});

describe.each(releasesWith('backup.tar.gz'))('the backup of %s', (release) => {
  const users = usersOf(release);
  const backup = fileOf(release, 'backup.tar.gz');
  let data: DataCopy;
  let box: TestBox | undefined;
  beforeAll(async () => {
    data = await copyData(release);
  }, STEP_MS);
  afterEach(() => box?.stop({ keepData: true }), STEP_MS);
  afterAll(() => data?.remove(), STEP_MS);

  const restoreInto = async (folder: string) => {
    const { stdout, stderr } = await piclIdp(['restore', backup, '--data', folder, '--json']);
    expect(stderr).toBe('');
    box = await startOn({ ...data, folder });
    return { running: box, report: JSON.parse(stdout) };
  };

  test(
    'passes verification',
    async () => {
      const { stdout } = await piclIdp(['backup', '--verify', backup, '--json']);
      const accounts = users.length + (hasSecurity(release) ? 2 : 0);
      expect(JSON.parse(stdout)).toMatchObject({ accounts, unopenedAccounts: 0, hasRecords: true });
    },
    STEP_MS,
  );

  test(
    'restores all expected data into its original folder',
    async () => {
      const { running, report } = await restoreInto(data.folder);
      expect(report).toMatchObject({ accounts: 'kept', lostSecrets: [], warnings: [] });
      for (const user of users) expect(await readUserState(running, user)).toEqual(user);
    },
    STEP_MS,
  );

  test(
    'restores accounts, keys, node assignments and records into a new folder, but no sessions or refresh tokens',
    async () => {
      const { running, report } = await restoreInto(join(dirname(data.folder), 'new'));
      expect(report).toMatchObject({
        accounts: 'restored',
        warnings: [expect.stringMatching(/^Two-step authentication.* went back/)],
      });
      const client = createAccountsClient({ url: running.accountsUrl });
      for (const { session, refresh = '', device: _id, device_name: _name, ...expected } of users) {
        const account = await findAccount(client, expected);
        if (session === undefined) {
          expect(account).toEqual(expected);
          continue;
        }
        await expect(client.sessionStatus(session)).rejects.toMatchObject({ errno: 110 });
        const refreshed = requestOauthToken({ grant_type: 'refresh_token', refresh_token: refresh }, running);
        await expect(refreshed).rejects.toThrow(/the refresh_token grant failed/);
        const { sessionToken } = await client.login(expected);
        expect(await client.devices(sessionToken)).toEqual([]);
        const access = { ...(await findAccess(client, sessionToken)), kB: account.kB ?? '' };
        const assignment = await findAssignment(running, access);
        // A fixture does not list the records of a user whose first sync is unfinished.
        const records = expected.records && (await findRecords(running, access));
        // A restore gives the keys a new timestamp, so that devices fetch them again.
        const crypto = expected.records?.['crypto']?.map((record) => ({ ...record, modified: expect.any(Number) }));
        const restored = { ...expected, records: expected.records && { ...expected.records, crypto } };
        expect({ ...account, rotated: access.rotated, ...assignment, records }).toEqual(restored);
      }
      if (hasSecurity(release)) await expectSecurity(running, securityOf(release));
    },
    STEP_MS,
  );
});
