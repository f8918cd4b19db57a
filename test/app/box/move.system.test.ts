/** A real box moves to other ports, through its API and commands: each start takes new free ports, and so has a new host and storage address. */

import { readFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { nodesCommand, purgeCommand, secretsCommand, usersCommand } from '../../../app/cli/assignments/commands.ts';
import { createAccountsClient } from '../../../app/client/client.ts';
import { SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { runInProcess } from '../../support/cli/picl-idp.ts';
import { callStorageNode } from '../../support/storage-node.ts';

const STEP_MS = 120_000;
const ANA = { email: 'ana@example.org', password: 'a password' };
const PARAMETERS = ['--storage-port', '0', '--processes', '1'];

type Token = Parameters<typeof callStorageNode>[0] & { readonly uid: number };

let box: TestBox;
let session: string;
beforeAll(async () => {
  box = await startBox({ parameters: PARAMETERS });
  session = (await client().createAccount({ ...ANA, preVerified: true })).sessionToken;
}, STEP_MS);
afterAll(() => box?.stop(), STEP_MS);

const client = () => createAccountsClient({ url: box.accountsUrl });
const move = async (whileStopped = () => {}) => {
  await box.stop({ keepData: true });
  whileStopped();
  box = await startBox({ dataFolder: box.dataFolder, parameters: PARAMETERS });
};
const operate = async (...parameters: string[]) => {
  const commands = [nodesCommand(), usersCommand(), secretsCommand(), purgeCommand()];
  const { code, stdout, stderr } = await runInProcess(commands, [...parameters, '--data', box.dataFolder]);
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
};
const inFile = (name: string, statement: string) => {
  using database = new DatabaseSync(`${box.dataFolder}/${name}.sqlite`, { timeout: 5000 });
  return database.prepare(statement).all();
};
const syncToken = async (): Promise<Token> => {
  const asked = { clientId: '5882386c6d801776', scope: SYNC_SCOPE };
  const { access_token: access } = await client().accessToken(session, asked);
  const madeAt = (await client().scopedKeyData(session, asked))[SYNC_SCOPE]?.keyRotationTimestamp;
  const response = await fetch(box.tokensUrl, {
    headers: { authorization: `Bearer ${access}`, 'x-keyid': `${madeAt}-qqqq` },
  });
  const token = (await response.json()) as Token;
  expect(token.api_endpoint).toBe(`${box.storageUrl}/1.5/${token.uid}`);
  return token;
};
const upload = async (token: Token, id: string) => {
  const request = { method: 'PUT', path: `/storage/bookmarks/${id}`, headers: { 'content-type': 'application/json' } };
  return (await callStorageNode(token, { ...request, body: '{"payload":"sealed"}' })).status;
};
const bookmarks = async () => (await callStorageNode(await syncToken(), { path: '/storage/bookmarks' })).body;

test(
  'data, node settings and secrets follow the box',
  async () => {
    expect(await upload(await syncToken(), 'first')).toBe(200);
    await operate('nodes', 'update', box.storageUrl, '--capacity', '7');
    const [, secret] = (await operate('secrets', 'show', box.storageUrl)).split(',');
    const before = box.storageUrl;
    await move();
    expect(await bookmarks()).toEqual(['first']);
    const nodes = JSON.parse(await operate('nodes', 'list', '--json'));
    expect(nodes).toMatchObject([{ node: box.storageUrl, capacity: 7, load: 1 }]);
    expect(await operate('secrets', 'show', box.storageUrl)).toBe(`${box.storageUrl},${secret}`);
    expect(await readFile(`${box.dataFolder}/secrets/token-signing.json`, 'utf8')).not.toContain(`"${before}"`);
    expect(box.logs()).toContain(`moved the storage node from ${before}`);
  },
  STEP_MS,
);

test(
  'of data that were split by name both sets stay: the start warns, and the operator can switch',
  async () => {
    // An earlier release did not find the user of the old name either.
    inFile('accounts', "UPDATE users SET email = 'hidden' || email");
    expect(await upload(await syncToken(), 'second')).toBe(200);
    const oldName = "UPDATE users SET email = substr(email, 7, 33) || 'old.example' WHERE email LIKE 'hidden%'";
    await move(() => inFile('accounts', oldName));
    expect(box.logs()).toMatch(/several sets of Sync data.*old\.example.*picl-idp users switch \S+ --set 1/);
    expect(await bookmarks()).toEqual(['second']);
    expect(await operate('users', 'show', ANA.email)).toMatch(/^kept +set 1: /m);
    inFile('accounts', 'UPDATE users SET replaced_at = 1 WHERE replaced_at IS NOT NULL');
    expect(await operate('purge')).toMatch(/^data of 0 users deleted/);
    await operate('users', 'switch', ANA.email);
    expect(await bookmarks()).toEqual(['first']);
  },
  STEP_MS,
);

test(
  'deleting the account deletes both sets, and its storage token stores nothing more',
  async () => {
    const token = await syncToken();
    await client().destroyAccount(ANA);
    const isEmpty = async () => inFile('records', 'SELECT uid FROM collections').length === 0;
    await until('the deletion', isEmpty, { timeoutMs: 20_000, intervalMs: 100 });
    expect(await upload(token, 'late')).toBe(401);
    inFile('accounts', 'UPDATE users SET replaced_at = 1 WHERE replaced_at IS NOT NULL');
    expect(await operate('purge')).toMatch(/^data of 2 users deleted, .* 0 failed\n$/);
  },
  STEP_MS,
);
