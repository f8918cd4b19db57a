/** Follows docs/reference/storage-mysql.md, on a server with a password history. Only addresses and paths differ. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { findPorts } from '../../app/box/network/ports.ts';
import { storageAuthorization } from '../../app/box/node-secrets/node-request.ts';
import { query } from '../../app/services/syncstorage/mysql/database.ts';
import { startBox } from '../../tools/rigs/box.ts';
import { eventually, until } from '../../tools/waiting.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import { useMysql } from '../support/mysql.ts';
import { createSyncUser } from '../support/sync-user.ts';
import { tempDir } from '../support/temp-dir.ts';

const server = useMysql({ migrate: false, variables: { password_history: 5 } });
const folder = tempDir();
const shell = (command: string) => promisify(execFile)('bash', ['-ec', command]);

test('the example works, and the box revokes tokens and deletes data on the instance', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { port } = await findPorts({ port: 0 });
  const { username, password, authorityPem = '' } = server().logins.operator;
  const page = readFileSync('docs/reference/storage-mysql.md', 'utf8')
    .replaceAll('db.example.org', `127.0.0.1:${server().port}`)
    .replaceAll('8100', String(port))
    .replaceAll(/(?:\$PWD\/)?(sync-\w+\.json|data\/secrets)/g, `${folder}/$1`);
  const [file = '', setUp = '', start = '', instance = '', check = ''] = [...page.matchAll(/```\w+\n(.*?)```/gs)].map(
    ([, block = '']) => block.trim(),
  );
  writeFileSync(join(folder, 'ca.pem'), authorityPem);
  writeFileSync(join(folder, 'sync-admin.json'), JSON.stringify({ ...JSON.parse(file), username, password }), {
    mode: 0o600,
  });
  expect((await shell(setUp)).stdout).toContain('Ran 0001-records');
  // An error about the server's certificate advises a path.
  const roleFile = join(folder, 'sync-role.json');
  writeFileSync(roleFile, JSON.stringify({ ...JSON.parse(readFileSync(roleFile, 'utf8')), authorityPem: 'ca.pem' }));
  expect((await shell(setUp)).stdout).toContain('The schema is current');

  const dataFolder = join(folder, 'data');
  const parameters = start.replace('npm start -- ', '').split(' ');
  const box = cleanup.adopt(await startBox({ dataFolder, parameters }), async ({ stop }) => void (await stop()));
  const child = spawn('bash', ['-ec', instance], { detached: true, stdio: 'ignore' });
  const exited = once(child, 'exit');
  cleanup.defer(async () => void (process.kill(-Number(child.pid), 'SIGKILL') && (await exited)));
  await eventually(() => shell(check), { timeoutMs: 120_000 });

  const upload = async (mailbox: string) => {
    const { body: token } = await (await createSyncUser(box, mailbox)).requestToken();
    const url = new URL(`${token.api_endpoint}/storage/tabs/a`);
    const send = async (method: string, body?: string) => {
      const headers = { authorization: storageAuthorization(token, method, url), 'content-type': 'application/json' };
      return (await fetch(url, { method, headers, body })).status;
    };
    expect(await send('PUT', '{"payload":"x"}')).toBe(200);
    return { uid: token.uid, read: () => send('GET') };
  };
  const ana = await upload('ana@example.org');
  await upload('bob@example.org');
  await piclIdp(['accounts', 'lock', 'ana@example.org', '--data', dataFolder]);
  await until('the revocation', async () => (await ana.read()) === 401);
  await piclIdp(['accounts', 'delete', 'bob@example.org', '--yes', '--data', dataFolder]);
  const storedUids = () => query(server().operator.database, 'select uid from sync.collections');
  await eventually(async () => expect(await storedUids()).toEqual([{ uid: ana.uid }]));
}, 600_000);
