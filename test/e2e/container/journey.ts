/**
 * Runs inside the container, which has only a loopback interface. It starts the server behind its proxy, invites a
 * user, syncs, backs up and restores, and prints what it saw as JSON.
 */

import { execFile, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { promisify } from 'node:util';
import { createAccountsClient } from '../../../app/client/client.ts';
import { acceptInvitation } from '../../support/invited-user.ts';
import { callStorageNode } from '../../support/storage-node.ts';
import { eventually } from '../../support/until.ts';

interface Plan {
  readonly url: string;
  readonly command: readonly [string, ...string[]];
  readonly health: readonly [string, ...string[]];
}

const { url, command, health }: Plan = JSON.parse(readFileSync('/mnt/plan.json', 'utf8'));
const run = promisify(execFile);
const shell = async (line: string) => (await run('sh', ['-c', line])).stdout;
const checkHealth = () => run(health[0], health.slice(1));

async function startServer(...options: string[]) {
  const server = spawn(command[0], [...command.slice(1), ...options], { stdio: ['ignore', 2, 2] });
  const { stdout } = await eventually(checkHealth, { timeoutMs: 120_000, everyMs: 1000 });
  return { server, healthy: stdout.trim() };
}

/** Sends a rate-limited request from a loopback address, which claims to come from another address. */
async function checkAccount(localAddress: string, claimedAddress: string): Promise<number> {
  const headers = { 'content-type': 'application/json', 'x-forwarded-for': claimedAddress };
  const sent = request(`${url}/v1/account/status`, { method: 'POST', headers, localAddress, family: 4 });
  const [response] = await once(sent.end('{"email":"bo@example.org"}'), 'response');
  return response.resume().statusCode;
}

const { server, healthy } = await startServer();
const strangerErrno = await createAccountsClient({ url })
  .createAccount({ email: 'eve@example.org', password: 'a password' })
  .catch(({ errno }) => errno);
const link = await shell('picl-idp accounts invite ana@example.org');
const token = await acceptInvitation(link, { url, tokensUrl: `${url}/1.0/sync/1.5` });
const path = '/storage/bookmarks/one';
await callStorageNode(token, {
  method: 'PUT',
  path,
  headers: { 'content-type': 'application/json' },
  body: '{"payload":"a bookmark"}',
});
const { payload } = (await callStorageNode(token, { path })).body;
const { status: largeUpload } = await callStorageNode(token, {
  method: 'PUT',
  path: '/storage/history/large',
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify({ payload: 'x'.repeat(2_000_000) }),
});
const client = [];
for (let count = 1; count <= 6; count += 1) client.push(await checkAccount('127.0.0.7', `192.0.2.${count}`));
const limits = { client, otherClient: await checkAccount('127.0.0.8', '127.0.0.7') };
await shell('TMPDIR=/data picl-idp backup - > /tmp/backup.tar.gz');
const log = await shell('picl-idp logs find');

server.kill('SIGTERM');
const [exitCode] = await once(server, 'exit');
const upload = await fetch(token.api_endpoint + path, { method: 'PUT', body: '{}' });
const stopped = {
  health: await checkHealth().catch(({ code }) => code),
  page: (await fetch(link)).status,
  upload: upload.status,
  retryAfter: upload.headers.get('retry-after'),
};
const isLinkInProxyLog = readFileSync('/tmp/caddy.log', 'utf8').includes('token=');

await shell('picl-idp restore - < /tmp/backup.tar.gz');
const { server: restoredServer } = await startServer();
const restored = await shell('picl-idp accounts list');
restoredServer.kill('SIGTERM');
await once(restoredServer, 'exit');

// Nothing serves this URL, so the server needs stored keys to be healthy.
const accountsUrl = 'https://accounts.localhost:8443';
const keySet = { keys: [generateKeyPairSync('rsa', { modulusLength: 2048 }).publicKey.export({ format: 'jwk' })] };
mkdirSync('/tmp/data');
writeFileSync('/tmp/data/accounts-keys.json', JSON.stringify({ url: `${accountsUrl}/v1/jwks`, keySet }));
const externalAccounts = {
  healthy: (await startServer('--accounts', accountsUrl, '--data', '/tmp/data')).healthy,
  tokens: (await fetch(`${url}/1.0/sync/1.5`)).status,
  allowed: await shell(`picl-idp users allow ${'a'.repeat(32)} --data /tmp/data`),
};

const root = /^\S+ \/ \S+ (r[ow])/m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
const uid = process.getuid?.();
console.log(
  JSON.stringify({
    uid,
    root,
    healthy,
    strangerErrno,
    payload,
    largeUpload,
    limits,
    log,
    exitCode,
    stopped,
    isLinkInProxyLog,
    restored,
    externalAccounts,
  }),
);
process.exit(0);
