/**
 * Runs inside the container, which has only a loopback interface. It starts the server behind Caddy, invites a
 * user, syncs, backs up and restores, and prints what it saw as JSON.
 */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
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

async function startServer() {
  const server = spawn(command[0], command.slice(1), { stdio: ['ignore', 2, 2] });
  const { stdout } = await eventually(checkHealth, { timeoutMs: 120_000, everyMs: 1000 });
  return { server, healthy: stdout.trim() };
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
await shell('TMPDIR=/data picl-idp backup - > /tmp/backup.tar.gz');
const log = await shell('picl-idp logs find');

server.kill('SIGTERM');
const [exitCode] = await once(server, 'exit');
const stopped = {
  health: await checkHealth().catch(({ code }) => code),
  page: (await fetch(link)).status,
  upload: (await fetch(token.api_endpoint + path, { method: 'PUT', body: '{}' })).status,
};
const isLinkInProxyLog = readFileSync('/tmp/caddy.log', 'utf8').includes('token=');

await shell('picl-idp restore - < /tmp/backup.tar.gz');
await startServer();
const restored = await shell('picl-idp accounts list');

const root = /^\S+ \/ \S+ (r[ow])/m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
const uid = process.getuid?.();
console.log(
  JSON.stringify({ uid, root, healthy, strangerErrno, payload, log, exitCode, stopped, isLinkInProxyLog, restored }),
);
process.exit(0);
