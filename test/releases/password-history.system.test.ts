/** Rolls a box with a password history back to 0.7.0, which knows none, or to 0.10.0, and upgrades it again. */

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../app/client/client.ts';
import { startBox, type TestBox } from '../../tools/rigs/box.ts';
import { eventually } from '../../tools/waiting.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import {
  createUserWithVersion,
  queryRecords,
  signInBoth,
  signInDevice,
  unerasedVersions,
} from '../support/password-history-box.ts';
import { fixedPorts } from '../support/ports.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, unpack } from './released.ts';

jest.setTimeout(240_000);

const STORED_VERSIONS = 'SELECT payload FROM passwordVersions ORDER BY payload';

async function prepareReleases(commit = '0fb4384', releasedOptions: readonly string[] = []) {
  const programs = tempDir();
  for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf(commit, archive), programs);
  const program = join(programs, 'picl-idp.js');
  const dataFolder = join(tempDir(), 'data');
  const { options } = await fixedPorts();
  const runOn =
    (release: Parameters<typeof startBox>[0]) =>
    async <Result>(work: (box: TestBox) => Promise<Result>) => {
      const box = await startBox({ dataFolder, ...release });
      return work(box).finally(() => box.stop({ keepData: true }));
    };
  return {
    program,
    dataFolder,
    onCurrent: runOn({ parameters: [...options, '--password-history', '30'] }),
    onReleased: runOn({ parameters: [...options, ...releasedOptions], command: [process.execPath, program, 'start'] }),
  };
}

test('what 0.7.0 deletes leaves no version, and the next upgrade erases the earlier ones', async () => {
  const { dataFolder, onCurrent, onReleased } = await prepareReleases();
  const users = await onCurrent(async (box) => {
    const create = (name: string) => createUserWithVersion(box, name);
    const created = { ana: await create('ana'), ben: await create('ben'), cleo: await create('cleo') };
    // Ben has only versions.
    await created.ben.device('DELETE', '/storage');
    expect(await created.ben.payloads()).toEqual(['current of ben', 'old of ben']);
    return created;
  });
  const before = queryRecords(dataFolder, STORED_VERSIONS);

  await onReleased(async (box) => {
    const client = createAccountsClient({ url: box.accountsUrl });
    await client.destroyAccount(users.ana.credentials);
    await client.deleteSyncData({ ...users.ben.credentials, sessionToken: users.ben.sessionToken });
    for (const { credentials } of [users.ben, users.cleo]) {
      const device = await signInDevice(box, credentials);
      expect((await device('PUT', '/storage/passwords/a', { body: { payload: 'unrecorded' } })).status).toBe(200);
    }
    const usersWithData = 'SELECT DISTINCT owner FROM owners JOIN collections USING (uid)';
    await eventually(() => expect(queryRecords(dataFolder, usersWithData)).not.toContain(users.ana.uid));
  });
  expect(queryRecords(dataFolder, STORED_VERSIONS)).toEqual(before);

  const upgradedAt = Date.now();
  await onCurrent(async (box) => {
    expect(unerasedVersions(dataFolder)).toEqual(['old of cleo']);
    const { since, versions } = await (await signInBoth(box, users.cleo.credentials)).list();
    expect(versions).toMatchObject([{ payload: 'old of cleo' }]);
    expect(since).toBeGreaterThan(upgradedAt);
    // A new account with the deleted one's address gets only its own version.
    await createUserWithVersion(box, 'ana');
  });
});

test('a restore by 0.7.0 does not bring erased versions back', async () => {
  const { program, dataFolder, onCurrent } = await prepareReleases();
  const backup = join(tempDir(), 'backup.tar.gz');
  const runReleased = async (command: string) =>
    expect(await piclIdp([command, backup, '--data', dataFolder], {}, program)).toMatchObject({ code: 0 });
  await onCurrent(async (box) => {
    const ana = await createUserWithVersion(box, 'ana');
    const ben = await createUserWithVersion(box, 'ben');
    await runReleased('backup');
    await ana.page('DELETE', '/password-history');
    await createAccountsClient({ url: box.accountsUrl }).destroyAccount(ben.credentials);
  });
  await runReleased('restore');
  expect(queryRecords(dataFolder, STORED_VERSIONS)).toEqual(['old of ana', 'old of ben']);
  await onCurrent(async () => expect(unerasedVersions(dataFolder)).toEqual([]));
});

test.each([[['--password-history', '30']], [['--password-history', '0']], [[]]])(
  'a start of 0.10.0 with the options %j drops the dates, which it does not maintain',
  async (options) => {
    const { dataFolder, onCurrent, onReleased } = await prepareReleases('fb0b2c9', options);
    const datedLogins = () => queryRecords(dataFolder, 'SELECT id FROM passwordDates');
    const { credentials } = await onCurrent((box) => createUserWithVersion(box, 'ana'));
    expect(datedLogins()).toEqual(['a']);
    const saveLogin = async (box: TestBox) => {
      const device = await signInDevice(box, credentials);
      expect((await device('PUT', '/storage/passwords/a', { body: { payload: randomUUID() } })).status).toBe(200);
    };
    await onReleased(saveLogin);
    expect(datedLogins()).toEqual([]);
    await onCurrent(saveLogin);
    expect(datedLogins()).toEqual(['a']);
  },
);
