/** Rolls a box with a password history back to 0.10.0, and upgrades it again. */

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../app/client/client.ts';
import { startBox, type TestBox } from '../../tools/rigs/box.ts';
import { eventually } from '../../tools/waiting.ts';
import {
  createUserWithVersion,
  queryRecords,
  signInDevice,
  unerasedVersions,
} from '../support/password-history-box.ts';
import { fixedPorts } from '../support/ports.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, unpack } from './released.ts';

jest.setTimeout(240_000);

const GAP_TRIGGERS = "SELECT name FROM sqlite_master WHERE name LIKE 'note%' AND type = 'trigger'";

async function prepareReleases(releasedOptions: readonly string[]) {
  const programs = tempDir();
  for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf('fb0b2c9', archive), programs);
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
    dataFolder,
    onCurrent: runOn({ parameters: [...options, '--password-history', '30'] }),
    onReleased: runOn({ parameters: [...options, ...releasedOptions], command: [process.execPath, program, 'start'] }),
  };
}

test('each release erases what it must, and the triggers of 0.10.0 make this one erase no more', async () => {
  const { dataFolder, onCurrent, onReleased } = await prepareReleases(['--password-history', '30']);
  const { ana, ben } = await onCurrent(async (box) => ({
    ana: await createUserWithVersion(box, 'ana'),
    ben: await createUserWithVersion(box, 'ben'),
  }));
  await onReleased((box) =>
    createAccountsClient({ url: box.accountsUrl })
      .destroyAccount(ana.credentials)
      .then(() => eventually(() => expect(unerasedVersions(dataFolder)).toEqual(['old of ben']))),
  );
  expect(queryRecords(dataFolder, GAP_TRIGGERS)).toHaveLength(3);

  // The triggers would note this wipe as a deletion, and the next start would erase the history.
  await onCurrent(async (box) => (await signInDevice(box, ben.credentials))('DELETE', '/storage'));
  expect(queryRecords(dataFolder, GAP_TRIGGERS)).toEqual([]);
  await onCurrent(async () => expect(unerasedVersions(dataFolder)).toContain('old of ben'));
});

test.each([[['--password-history', '30']], [['--password-history', '0']], [[]]])(
  'a start of 0.10.0 with the options %j drops the dates, which it does not maintain',
  async (options) => {
    const { dataFolder, onCurrent, onReleased } = await prepareReleases(options);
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
