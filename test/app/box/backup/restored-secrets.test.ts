/** Tests that a restore recovers lost secrets and does not revive rotated ones. */

import { chmod, cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { ensureStorageNodeSecret } from '../../../../app/box/data-folder/storage-node-secret.ts';
import { createSigningSecret } from '../../../../app/domain/assignments/signing-secret.ts';
import { createKeyring } from '../../../../app/services/dbwriter/keyring.ts';
import { command, fillRecords } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox, testFolder } from '../../../support/cli/stopped-box.ts';
import { accountOf } from '../../storage/records.ts';

const KEYRING = 'secrets/sealing-keyring.json';
const SIGNING = 'secrets/token-signing.json';

let folder: Awaited<ReturnType<typeof testFolder>>;
let box: StoppedBox;
beforeEach(async () => {
  folder = await testFolder();
  box = await makeStoppedBox(join(folder.path, 'data'));
  fillRecords(box, 'ana');
});
afterEach(() => folder.remove());

const backUp = () => command('backup', join(folder.path, 'box.tar.gz'), '--data', box.folder);
const restore = async (to = box.folder, ...options: string[]) =>
  JSON.parse((await command('restore', join(folder.path, 'box.tar.gz'), '--data', to, '--json', ...options)).stdout);
const secret = (name: string) => readFile(join(box.folder, name), 'utf8');
const lose = (name: string) => rm(join(box.folder, name));
const startOnce = async () => (await openDataFolder(box.folder)).unlock();

describe('a box that has lost its keyring', () => {
  const replaceKeyring = () => writeFile(join(box.folder, KEYRING), JSON.stringify(createKeyring()));
  const uids = () => box.rows('SELECT uid FROM accounts ORDER BY uid').map(({ uid }) => uid);
  beforeEach(() => box.addAccount(accountOf(1)).then(backUp));

  test.each([
    ['with no keyring file', () => lose(KEYRING)],
    ['with a different keyring', replaceKeyring],
  ])('%s recovers the keyring and keeps its newer accounts', async (_when, meanwhile) => {
    const before = await secret(KEYRING);
    await box.addAccount(accountOf(2));
    await meanwhile();
    expect(await restore()).toMatchObject({ accounts: 'kept', lostSecrets: [KEYRING] });
    expect(await secret(KEYRING)).toBe(before);
    expect(uids()).toEqual([accountOf(1).uid, accountOf(2).uid]);
  });

  test("gets the backup's accounts if no keyring decrypts all current accounts", async () => {
    const before = await secret(KEYRING);
    await replaceKeyring();
    await box.addAccount(accountOf(2));
    expect(await restore()).toMatchObject({ accounts: 'restored' });
    expect(await secret(KEYRING)).toBe(before);
    expect(uids()).toEqual([accountOf(1).uid]);
  });
});

describe("a restore that keeps the folder's accounts", () => {
  test('keeps a keyring with a newer key, regardless of its file mode', async () => {
    await backUp();
    const { keys, ...others } = JSON.parse(await secret(KEYRING));
    const renewed = JSON.stringify({ ...others, currentKeyId: '2', keys: { ...keys, 2: 'd'.repeat(64) } });
    await writeFile(join(box.folder, KEYRING), renewed);
    await chmod(join(box.folder, KEYRING), 0o644);
    expect(await restore()).toMatchObject({ accounts: 'kept', lostSecrets: [] });
    expect(await secret(KEYRING)).toBe(renewed);
  });

  test('restores lost, corrupt or regenerated secrets, and keeps the others', async () => {
    await writeFile(join(box.folder, 'secrets/smtp-login.json'), '{"username":"old"}');
    const signing = await secret(SIGNING);
    const operator = await secret('secrets/operator-dbwriter.json');
    await backUp();
    await writeFile(join(box.folder, 'secrets/smtp-login.json'), '{"username":"new"}');
    await writeFile(join(box.folder, 'secrets/added since.txt'), 'by the operator');
    await writeFile(join(box.folder, 'secrets/operator-dbwriter.json'), '');
    await writeFile(join(box.folder, SIGNING), JSON.stringify(createSigningSecret()));
    expect(await restore()).toMatchObject({
      accounts: 'kept',
      lostSecrets: [SIGNING],
    });
    expect(await secret(SIGNING)).toBe(signing);
    expect(await secret('secrets/operator-dbwriter.json')).not.toBe(operator);
    await startOnce();
    expect(await secret('secrets/smtp-login.json')).toBe('{"username":"new"}');
    expect(await secret('secrets/added since.txt')).toBe('by the operator');
  });

  test('restores a secret that is cut off, and all HTTPS files if one of them is lost', async () => {
    const names = ['https/a.pem', 'https/b.pem', 'secrets/smtp-login.json'];
    await mkdir(join(box.folder, 'https'), { recursive: true });
    for (const name of names) await writeFile(join(box.folder, name), '{}');
    await backUp();
    for (const name of names) await writeFile(join(box.folder, name), '{');
    await lose('https/b.pem');
    expect(await restore()).toMatchObject({ lostSecrets: ['secrets/smtp-login.json', 'https'] });
    expect(await Promise.all(names.map(secret))).toEqual(['{}', '{}', '{}']);
  });

  test('generates a new signing key instead of restoring the old one', async () => {
    const before = await secret('secrets/key-set.json');
    await backUp();
    await lose('secrets/key-set.json');
    expect(await restore()).toMatchObject({ accounts: 'kept', lostSecrets: [] });
    await startOnce();
    expect(await secret('secrets/key-set.json')).not.toBe(before);
  });
});

describe('restored storage node secrets', () => {
  const OWN = 'https://sync.example.org';
  const OTHER = 'https://node.example.org';
  const secretsAt = async (path: string) => JSON.parse(await readFile(join(path, SIGNING), 'utf8')).nodeSecrets.nodes;
  const start = async (path: string, node = OWN, isBuiltIn = true, pastUrls: readonly string[] = []) => {
    const data = await openDataFolder(path);
    await ensureStorageNodeSecret(data, node, { isBuiltIn, pastUrls });
    data.unlock();
    return secretsAt(path);
  };

  test('are rotated once for the built-in service, and listed for external nodes', async () => {
    await start(box.folder, OTHER, false);
    const before = await start(box.folder);
    await backUp();
    const other = join(folder.path, 'other');
    const { stdout } = await command('restore', join(folder.path, 'box.tar.gz'), '--data', other);
    expect(stdout).toMatch(
      /secrets come from the backup.*\n(.*\n)? {2}npx picl-idp secrets rotate https:\/\/node\.example\.org\n/,
    );
    expect(await secretsAt(other)).toEqual(before);
    const after = await start(other);
    expect(after[OTHER]).toEqual(before[OTHER]);
    expect(after[OWN]).toHaveLength(1);
    expect(after[OWN][0].secret).not.toBe(before[OWN][0].secret);
    expect(await start(other)).toEqual(after);
  });

  test('are rotated for every past address of the built-in service', async () => {
    const earlier = 'https://earlier.example.org';
    await start(box.folder, earlier);
    const before = await start(box.folder);
    await backUp();
    const other = join(folder.path, 'other');
    await command('restore', join(folder.path, 'box.tar.gz'), '--data', other);
    const after = await start(other, OWN, true, [earlier, OWN]);
    for (const node of [earlier, OWN]) expect(after[node][0].secret).not.toBe(before[node][0].secret);
  });

  test('are rotated even if an older copy of the folder has the same secrets', async () => {
    const before = await start(box.folder);
    const older = join(folder.path, 'older');
    await cp(box.folder, older, { recursive: true });
    await backUp();
    expect(await restore(older, '--yes')).toMatchObject({ accounts: 'restored', oldNodeSecrets: [] });
    expect((await start(older))[OWN]).not.toEqual(before[OWN]);
  });

  test('are not rotated if the folder has newer secrets, although its signing keys are replaced', async () => {
    await backUp();
    const renewed = await start(box.folder);
    const signingKeys = await secret('secrets/token-key-set.json');
    await lose('accounts.sqlite');
    expect(await restore()).toMatchObject({ accounts: 'restored', oldNodeSecrets: [] });
    expect(await start(box.folder)).toEqual(renewed);
    expect(await secret('secrets/token-key-set.json')).not.toBe(signingKeys);
  });
});
