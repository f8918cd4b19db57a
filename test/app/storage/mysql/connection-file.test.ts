/** Tests the file that `--mysql FILE` names. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { readMysqlFile } from '../../../../app/storage/mysql/connection-file.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const url = 'mysql://db.example:3307/picl';
const PEM = '-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n';

function read(content: object) {
  const folder = tempDir();
  writeFileSync(join(folder, 'ca.pem'), PEM);
  writeFileSync(join(folder, 'db.json'), `\uFEFF${JSON.stringify(content)}\r\n`, { mode: 0o600 });
  return readMysqlFile(join(folder, 'db.json'));
}

test.each([
  { url, username: 'ana', password: 'p@:/#?%' },
  { url: ` ${url}/ `, user: 'ana', password: 'p@:/#?%' },
  { url: 'mysql://ana:p%40%3A%2F%23%3F%25@db.example:3307/picl' },
  { url: 'MySQL://ana:p@:/#?%@db.example:3307/picl' },
  { url: 'mysql://ana@db.example:3307/picl', password: 'p@:/#?%' },
])('reads %j', async (content) => {
  expect(await read(content)).toEqual({ url, login: { username: 'ana', password: 'p@:/#?%' } });
});

test.each(['ca.pem', PEM])('gives the reader the TLS settings with authorityPem %j', async (authorityPem) => {
  const content = {
    url,
    user: 'a',
    password: 'b',
    authorityPem,
    serverName: 'db',
    reader: { user: 'c', password: 'd' },
  };
  expect((await read(content)).reader).toEqual({ username: 'c', password: 'd', authorityPem: PEM, serverName: 'db' });
});

test.each([
  [{ url: 'mysql://ana:hunter2@db' }, 'url: got a value that is not shown'],
  [{ url: 'postgres://ana:hunter2@db/picl' }, 'allowed: mysql://'],
  [{ url: `${url}?password=hunter2` }, 'url: got a query'],
  [{ url, password: 'hunter2' }, 'username: is missing'],
  [{ url: 'mysql://ana:hunter2@db/picl', password: 'other' }, 'password: is given twice'],
  [{ url, password: 'hunter2', socketPath: '/run/db.sock' }, 'allowed with socketPath: localhost'],
  [{ url, pasword: 'hunter2' }, 'unknown key "pasword"'],
  [{ url, password: 'hunter2', authorityPem: 'db.json' }, 'authorityPem: got no certificate'],
])('rejects %j without showing the password', async (content, expected) => {
  const message = await read(content).catch(String);
  expect(message).toContain(expected);
  expect(message).not.toContain('hunter2');
});
